/*
 * Chooses the sentence in which the dashboard explains what is happening. The steps of an election
 * or a write are half a second apart, too quick to read a new sentence for each. Instead, each step
 * adds a clause to the same sentence, which then stays long enough to be read.
 */
import type { LiveContext } from "../live-context.ts";
import { narrateElections } from "./elections.ts";
import { narrateMembership } from "./membership.ts";
import type { Narration } from "./narration.ts";
import { narrateReads } from "./reads.ts";
import { narrateRepairs } from "./repairs.ts";
import { narrateSnapshots } from "./snapshots.ts";
import { narrateWrites } from "./writes.ts";

const NARRATORS = [
  narrateElections,
  narrateWrites,
  narrateMembership,
  narrateReads,
  narrateRepairs,
  narrateSnapshots,
];

/**
 * One sentence that says what is happening in the cluster, and why. Each narrator proposes
 * sentences about its own topic, and the most recent one wins, after adjusting by its
 * `recencyBonus`. Null if no narrator has anything to tell.
 */
export function chooseSentence(context: LiveContext): string | null {
  const rankOf = ({ atMs, recencyBonus = 0 }: Narration): number =>
    atMs + recencyBonus * context.messageDelayMs;
  const candidates = NARRATORS.flatMap((narrator) => narrator(context));
  return candidates.toSorted((one, other) => rankOf(one) - rankOf(other)).at(-1)?.text ?? null;
}
