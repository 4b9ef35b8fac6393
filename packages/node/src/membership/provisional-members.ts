/*
 * An empty data directory may mean a lost disk, or a volume that is not mounted. In the second case
 * the replacement member stores its data on the root disk. Mounting the volume later hides that
 * data, and brings back the data of a removed member. So a replacement is provisional until it is
 * confirmed (docs/internals/decisions/0029-founding-is-an-act.md).
 */
import type { Configuration, NodeId } from "@quorate/wire";
import { isProvisional, nameOfMember } from "@quorate/wire";
import { majorityOf } from "../raft/index.ts";

/**
 * Why `id` must not become a voter automatically, or null if it may. A quorum must remain even if
 * every provisional voter is lost and no unresponsive voter returns.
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
 * The `confirmed` list with `id` added. Only an id with the suffix that an automatic join appends
 * needs an entry.
 */
export function withConfirmed(
  id: NodeId,
  { confirmed = [] }: Configuration,
): Pick<Configuration, "confirmed"> {
  return nameOfMember(id) === id ? {} : { confirmed: [...new Set([...confirmed, id])] };
}
