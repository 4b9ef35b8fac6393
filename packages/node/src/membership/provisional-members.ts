/*
 * A blank data directory may be a lost disk, or a volume that is not mounted. In the second case the
 * successor lives on the root disk, and vanishes under the volume when that returns with the data of
 * a removed member (docs/internals/decisions/0029-founding-is-an-act.md).
 */
import type { Configuration, NodeId } from "@quorate/wire";
import { isProvisional, nameOfMember } from "@quorate/wire";
import { majorityOf } from "../raft/index.ts";

/**
 * Why `id` must not get a vote automatically, or null if it may. A quorum has to remain if every
 * provisional voter vanishes, and no silent one returns.
 */
export function quorumRiskOf(
  id: NodeId,
  configuration: Configuration,
  isSilent: (id: NodeId) => boolean,
): string | null {
  if (!isProvisional(id, configuration)) return null;
  const isDoubtful = (one: NodeId): boolean => isProvisional(one, configuration);
  const others = [...configuration.voters, ...configuration.staging.filter(isDoubtful)].filter(
    (one) => nameOfMember(one) !== nameOfMember(id),
  );
  const unreliable = others.filter((one) => isDoubtful(one) || isSilent(one));
  if (others.length - unreliable.length >= majorityOf(others.length + 1)) return null;
  const reasons = unreliable.map(
    (one) => `${one} is ${isDoubtful(one) ? "provisional" : "silent"}`,
  );
  return reasons.length === 0 ? "there are too few voters" : reasons.join(", ");
}

/** Why the voters must not shrink to `finalVoters`, or null if a quorum is not provisional then. */
export function shrinkingRiskOf(
  finalVoters: readonly NodeId[],
  configuration: Configuration,
): string | null {
  const isDoubtful = (one: NodeId): boolean => isProvisional(one, configuration);
  const removed = configuration.voters.filter((one) => !finalVoters.includes(one));
  // Removing a provisional voter never makes it worse.
  if (finalVoters.length >= configuration.voters.length || removed.every(isDoubtful)) return null;
  const voters = [...new Set([...finalVoters, ...configuration.staging.filter(isDoubtful)])];
  const doubtful = voters.filter(isDoubtful);
  if (voters.length - doubtful.length >= majorityOf(voters.length)) return null;
  return (
    `the quorum would depend on provisional voters (${doubtful.join(", ")}), which vanish if an old volume returns. ` +
    `Check that each is on its permanent disk, and first run: quorate member promote ${doubtful[0]}`
  );
}

/** The `confirmed` list with `id`. Only an id with a suffix needs an entry. */
export function confirming(
  id: NodeId,
  { confirmed = [] }: Configuration,
): Pick<Configuration, "confirmed"> {
  return nameOfMember(id) === id ? {} : { confirmed: [...new Set([...confirmed, id])] };
}
