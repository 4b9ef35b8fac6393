/*
 * The steps of an election or a write are half a second apart, too quick for a sentence each. So one
 * sentence grows by a clause for each step, and then stays long enough to be read.
 */
import type { Scene } from "../../diagram/scene.ts";
import type { Situation } from "../situation.ts";
import { electionNews } from "./elections.ts";
import { membershipNews } from "./membership.ts";
import type { News } from "./news.ts";
import { readNews } from "./reads.ts";
import { repairNews } from "./repairs.ts";
import { snapshotNews } from "./snapshots.ts";
import { standing } from "./standing.ts";
import { writeNews } from "./writes.ts";

const TOPICS = [electionNews, writeNews, membershipNews, readNews, repairNews, snapshotNews];

/** One sentence that says what is happening, and why. */
export function sentenceOf(situation: Situation, scene: Scene): string {
  const rankOf = ({ atMs, weight = 0 }: News): number => atMs + weight * situation.flightMs;
  const news = TOPICS.flatMap((topic) => topic(situation));
  return (
    news.toSorted((one, other) => rankOf(one) - rankOf(other)).at(-1)?.text ??
    standing(situation, scene)
  );
}
