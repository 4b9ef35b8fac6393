/*
 * A node that starts with an empty data directory can join under a new member id, which replaces
 * its previous id. That is correct if its disk was lost.
 *
 * But the directory may be empty only because the data volume is not mounted. The new member then
 * stores its data on the root disk. Mounting the volume later hides that data and brings back the
 * replaced member's data, so the cluster loses the new member.
 *
 * The new member is therefore "provisional" until an operator confirms that it is on the right disk
 * (docs/internals/decisions/0029-founding-is-an-act.md).
 */
import type { Configuration, NodeId } from "@quorate/wire";
import { isProvisional, nameOfMember } from "@quorate/wire";
import { majorityOf } from "../raft/index.ts";

/**
 * Why `id` must not become a voter automatically, or null if it may. A quorum must remain even if
 * every provisional voter is lost and no unresponsive voter returns. `configuration.staging` lists
 * the learners that are about to be promoted, so the provisional members among them count as
 * voters.
 */
export function checkPromotionRisk(
  id: NodeId,
  configuration: Configuration,
  isUnresponsive: (id: NodeId) => boolean,
): string | null {
  if (!isProvisional(id, configuration)) return null;
  const isProvisionalMember = (memberId: NodeId): boolean => isProvisional(memberId, configuration);
  const otherVoters = [
    ...configuration.voters,
    ...configuration.staging.filter(isProvisionalMember),
  ].filter((memberId) => nameOfMember(memberId) !== nameOfMember(id));
  const unreliable = otherVoters.filter(
    (memberId) => isProvisionalMember(memberId) || isUnresponsive(memberId),
  );
  if (otherVoters.length - unreliable.length >= majorityOf(otherVoters.length + 1)) return null;
  const reasons = unreliable.map(
    (memberId) => `${memberId} is ${isProvisionalMember(memberId) ? "provisional" : "silent"}`,
  );
  return reasons.length === 0 ? "there are too few voters" : reasons.join(", ");
}

/**
 * Why the voters must not shrink to `finalVoters`, or null if the confirmed voters would still form
 * a quorum.
 */
export function checkShrinkRisk(
  finalVoters: readonly NodeId[],
  configuration: Configuration,
): string | null {
  const isProvisionalMember = (memberId: NodeId): boolean => isProvisional(memberId, configuration);
  const removed = configuration.voters.filter((memberId) => !finalVoters.includes(memberId));
  // Removing only provisional voters never increases the risk.
  if (finalVoters.length >= configuration.voters.length || removed.every(isProvisionalMember)) {
    return null;
  }
  const voters = [
    ...new Set([...finalVoters, ...configuration.staging.filter(isProvisionalMember)]),
  ];
  const provisionalVoters = voters.filter(isProvisionalMember);
  if (voters.length - provisionalVoters.length >= majorityOf(voters.length)) return null;
  return (
    `the quorum would depend on provisional voters (${provisionalVoters.join(", ")}), which vanish if an old volume returns. ` +
    `Check that each is on its permanent disk, and first run: quorate member promote ${provisionalVoters[0]}`
  );
}

/**
 * Returns the configuration change that marks `id` as confirmed. Only a member that joined
 * automatically can be provisional, and its id has a suffix, as in `n1.3fa9c2`. For any other id,
 * the change is empty.
 */
export function withConfirmed(
  id: NodeId,
  { confirmed = [] }: Configuration,
): Pick<Configuration, "confirmed"> {
  return nameOfMember(id) === id ? {} : { confirmed: [...new Set([...confirmed, id])] };
}
