import type { Configuration, NodeId } from "@quorate/wire";

/** Smallest number of voters that makes a majority of `voterCount` (Raft §5.2). */
export function majorityOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1;
}

/**
 * Whether `id` counts in elections and commitment. In a joint configuration, both old and new
 * voters do.
 */
export function isVoter(configuration: Configuration, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.votersOutgoing.includes(id);
}

/**
 * All voters, sorted and without duplicates. In a joint configuration, that is the old and the new
 * ones.
 */
export function allVoters(configuration: Configuration): readonly NodeId[] {
  if (configuration.votersOutgoing.length === 0) return configuration.voters;
  return [...new Set([...configuration.voters, ...configuration.votersOutgoing])].sort();
}

/** All voters and learners, sorted, each once. */
export function allMembers(configuration: Configuration): readonly NodeId[] {
  return [...new Set([...allVoters(configuration), ...configuration.learners])].sort();
}

/**
 * Whether `predicate` is true for a majority of the voters. A joint configuration needs a majority of
 * both the old and the new voters (Raft §6).
 */
export function hasQuorum(
  configuration: Configuration,
  predicate: (id: NodeId) => boolean,
): boolean {
  return (
    hasMajority(configuration.voters, predicate) &&
    (configuration.votersOutgoing.length === 0 ||
      hasMajority(configuration.votersOutgoing, predicate))
  );
}

/**
 * The highest value, such as a match index, that a majority of the voters has reached. A joint
 * configuration needs a majority of both the old and the new voters.
 */
export function quorumValue(
  configuration: Configuration,
  valueFor: (id: NodeId) => number,
): number {
  const newVotersValue = majorityValue(configuration.voters, valueFor);
  if (configuration.votersOutgoing.length === 0) return newVotersValue;
  return Math.min(newVotersValue, majorityValue(configuration.votersOutgoing, valueFor));
}

function hasMajority(voters: readonly NodeId[], predicate: (id: NodeId) => boolean): boolean {
  let count = 0;
  for (const id of voters) if (predicate(id)) count += 1;
  return count >= majorityOf(voters.length);
}

function majorityValue(voters: readonly NodeId[], valueFor: (id: NodeId) => number): number {
  // Among a handful of voters, counting is faster than sorting.
  const numbers = voters.map(valueFor);
  let highest = 0;
  for (const number of numbers) {
    let count = 0;
    for (const other of numbers) if (other >= number) count += 1;
    if (count >= majorityOf(voters.length)) highest = Math.max(highest, number);
  }
  return highest;
}
