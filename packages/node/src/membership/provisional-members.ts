/*
 * A node that starts with an empty data directory can join as a new member, replacing its former
 * self. That is right if its disk was lost. But its volume may just not be mounted, and the new
 * member then stores its data on the root disk. Mounting the volume later hides that data, so the
 * new member vanishes, and the removed member's data is back. A replacement is therefore
 * "provisional" until an operator confirms it
 * (docs/internals/decisions/0029-founding-is-an-act.md).
 */
import type { Configuration, NodeId } from "@quorate/wire";
import { isProvisional, nameOfMember } from "@quorate/wire";
import { majorityOf } from "../raft/index.ts";

/**
 * Why `id` must not become a voter automatically, or null if it may. A quorum must remain even if
 * every provisional voter is lost and no unresponsive voter returns. Provisional members in
 * `staging` count as voters, because they are about to be promoted.
 */
export function checkPromotionRisk(
  id: NodeId,
  configuration: Configuration,
  isSilent: (id: NodeId) => boolean,
): string | null {
  if (!isProvisional(id, configuration)) return null;
  const isUnconfirmed = (one: NodeId): boolean => isProvisional(one, configuration);
  const otherVoters = [
    ...configuration.voters,
    ...configuration.staging.filter(isUnconfirmed),
  ].filter((one) => nameOfMember(one) !== nameOfMember(id));
  const unreliable = otherVoters.filter((one) => isUnconfirmed(one) || isSilent(one));
  if (otherVoters.length - unreliable.length >= majorityOf(otherVoters.length + 1)) return null;
  const reasons = unreliable.map(
    (one) => `${one} is ${isUnconfirmed(one) ? "provisional" : "silent"}`,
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
  const isUnconfirmed = (one: NodeId): boolean => isProvisional(one, configuration);
  const removed = configuration.voters.filter((one) => !finalVoters.includes(one));
  // Removing only provisional voters never increases the risk.
  if (finalVoters.length >= configuration.voters.length || removed.every(isUnconfirmed)) {
    return null;
  }
  const voters = [...new Set([...finalVoters, ...configuration.staging.filter(isUnconfirmed)])];
  const unconfirmed = voters.filter(isUnconfirmed);
  if (voters.length - unconfirmed.length >= majorityOf(voters.length)) return null;
  return (
    `the quorum would depend on provisional voters (${unconfirmed.join(", ")}), which vanish if an old volume returns. ` +
    `Check that each is on its permanent disk, and first run: quorate member promote ${unconfirmed[0]}`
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
