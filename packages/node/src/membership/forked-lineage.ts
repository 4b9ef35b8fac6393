import type { Epoch, Hello, HelloRefused } from "@quorate/wire";
import { pacedMs } from "@quorate/wire";
import { describeLostOrCopiedData } from "../transport/copy-refusal.ts";
import type { Participation } from "./participation.ts";
import type { Replica } from "./replica.ts";

/**
 * How long to wait for a quorum to confirm this node's leader. It gives a healthy cluster time to
 * finish an election.
 */
const QUORUM_WAIT_MS = 3000;
const QUORUM_RETRY_MS = 100;

/**
 * The history that a node has applied: its epochs and its current revision. An epoch is one
 * leader's part of the history, and begins when that leader commits a random id. Epochs are
 * numbered consecutively. If two nodes have different ids for the same epoch number, their
 * histories have forked.
 */
export interface AppliedHistory {
  readonly epochs: readonly Epoch[];
  readonly revision: number;
}

interface Dependencies extends Replica {
  readonly participation: Participation;
}

/**
 * Refuses connections between two members whose committed histories have forked, as when a member
 * runs on a copied data directory. If they connected, Raft would let the side with the longer log
 * or the higher term overwrite the other, even if the other side has the quorum
 * (docs/internals/decisions/0038-a-copy-excludes-itself.md).
 */
export class ForkCheck {
  readonly #node: Dependencies;
  readonly #onLosingFork: (evidence: string) => void;
  #isConfirmingQuorum = false;

  constructor(node: Dependencies, onLosingFork: (evidence: string) => void) {
    this.#onLosingFork = onLosingFork;
    this.#node = node;
  }

  /**
   * Returns a refusal if the peer's history has forked from this node's, or else null. The refusal
   * only rejects this connection: it does not tell the peer to stop taking part in Raft.
   * @param isAdmitted whether `Admission` has accepted the peer.
   */
  check(peer: Hello, isAdmitted = false): HelloRefused | null {
    const { identity, store, driver } = this.#node;
    const forkRevision = findForkRevision(store, peer);
    // `origin` is an id that a cluster gets when it is created, and that changes at each restore.
    // Unless both have the same origin, the peer may belong to another cluster. `Admission` then
    // gives a more accurate reason, and the peer must not make this node exclude itself.
    if (forkRevision === null || peer.origin !== driver.view().origin?.id) return null;
    if (peer.origin !== undefined) {
      const forkDescription = `${peer.from} continues differently after revision ${forkRevision}`;
      this.#stopIfOnLosingSide(
        peer,
        `${forkDescription}, and this node has reached ${store.revision}`,
      );
    } else if (!isAdmitted) {
      return null;
    }
    const names = [identity.nodeId, peer.from].sort().join(" and ");
    return {
      type: "HelloRefused",
      code: "wrongNode",
      message: `${names} have committed different changes after revision ${forkRevision}`,
      remedy:
        "stop the one that runs on a copy of its data directory; " +
        "if neither does, replace the one that has no quorum, and keep its directory",
    };
  }

  /**
   * Stops this node if the peer's side of the fork has a leader, and this node's side has no
   * quorum.
   */
  #stopIfOnLosingSide({ hasLeader, configurationIndex }: Hello, evidence: string): void {
    const { identity, driver, participation } = this.#node;
    const ownView = driver.view();
    const peerConfigIndexMinusOwn = (configurationIndex ?? 0) - ownView.configurationIndex;
    const { voters, votersOutgoing } = ownView.configuration;
    // This node believes that it is the only voter, but the peer has a newer configuration. So this
    // node's data must be an old copy, from before the cluster grew. The node stops taking part in
    // Raft at once. A quorum check would be useless, because a sole voter always passes it.
    if (
      peerConfigIndexMinusOwn > 0 &&
      [...voters, ...votersOutgoing].every((id) => id === identity.nodeId)
    ) {
      participation.excludeSelf(describeLostOrCopiedData(identity.nodeId, evidence));
    } else if (hasLeader === true && peerConfigIndexMinusOwn >= 0 && !this.#isConfirmingQuorum) {
      this.#isConfirmingQuorum = true;
      confirmQuorum(this.#node, (hasQuorum) => {
        if (hasQuorum) this.#isConfirmingQuorum = false;
        else this.#onLosingFork(evidence);
      });
    }
  }
}

/**
 * Returns the last revision that this node shares with the peer if their histories have forked, or
 * null if one is a prefix of the other. This runs for every message, and takes constant time unless
 * there is a fork.
 * It compares epochs, because Raft's comparison of terms misses a fork in two cases:
 * - The peer's snapshot ends beyond this node's log, so there is no entry to compare.
 * - Both sides have used the same term number for different entries.
 */
export function findForkRevision(
  own: AppliedHistory,
  { epochs = [], revision = 0 }: Hello,
): number | null {
  const ownLast = own.epochs.at(-1);
  const peerLast = epochs.at(-1);
  if (ownLast === undefined || peerLast === undefined) return null;
  const conflicts = ({ number, id }: Epoch): boolean => {
    const ownEpoch = firstEpochAtOrAfter(own.epochs, number);
    return ownEpoch?.number === number && ownEpoch.id !== id;
  };
  const isOwnBehind = ownLast.number < peerLast.number;
  const peerEpochToCompare = isOwnBehind ? firstEpochAtOrAfter(epochs, ownLast.number) : peerLast;
  if (peerEpochToCompare !== undefined && conflicts(peerEpochToCompare)) {
    const firstConflict = epochs.find(conflicts) ?? peerEpochToCompare;
    return Math.min(
      firstConflict.revision,
      firstEpochAtOrAfter(own.epochs, firstConflict.number)?.revision ?? Infinity,
    );
  }
  const firstUnsharedEpoch = isOwnBehind
    ? firstEpochAtOrAfter(epochs, ownLast.number + 1)
    : firstEpochAtOrAfter(own.epochs, peerLast.number + 1);
  const laggingNodeRevision = isOwnBehind ? own.revision : revision;
  return firstUnsharedEpoch !== undefined && firstUnsharedEpoch.revision < laggingNodeRevision
    ? firstUnsharedEpoch.revision
    : null;
}

/** The first epoch with at least this number. Epochs are numbered consecutively. */
function firstEpochAtOrAfter(epochs: readonly Epoch[], number: number): Epoch | undefined {
  return epochs[Math.max(0, number - (epochs[0]?.number ?? 0))];
}

/**
 * Reports whether a read index request succeeds within `QUORUM_WAIT_MS`, which proves that this
 * node's leader has a quorum. Knowing a leader is not enough: a node that was paused or cut off
 * still names its old leader.
 */
function confirmQuorum(
  { driver, clock, config }: Replica,
  done: (hasQuorum: boolean) => void,
): void {
  const wait = { isOver: false };
  const deadline = clock.after(pacedMs(QUORUM_WAIT_MS, config.slow), () => {
    wait.isOver = true;
    done(false);
  });
  const tryReadIndex = (): void =>
    driver.readIndex((outcome) => {
      if (wait.isOver) return;
      if (outcome.kind === "failed" && outcome.code === "stopping") return deadline.cancel();
      if (outcome.kind === "failed") return void clock.after(QUORUM_RETRY_MS, tryReadIndex);
      deadline.cancel();
      done(true);
    });
  tryReadIndex();
}
