/**
 * A disk is stalled once a write has been pending for this many election timeouts. Network disks
 * routinely pause for longer than one, and an election does not help then: the followers commit
 * without the leader's disk, and a vote needs a disk too.
 */
export const DISK_STALL_ELECTION_TIMEOUTS = 4;
