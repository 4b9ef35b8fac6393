import type { Scene } from "../diagram/scene.ts";
import type { Activity } from "./activity.ts";
import { between, named } from "./entries.ts";
import { movingScene } from "./moving-scene.ts";
import { sentenceOf } from "./news/sentence.ts";
import type { Outside } from "./outside.ts";
import { type Situation, situationOf } from "./situation.ts";

/** All that the live page shows of one moment. */
export interface Moment {
  readonly scene: Scene;
  /** What is happening, and why. */
  readonly sentence: string;
  readonly problem: string | null;
  /** Whether the logs have something to tell. */
  readonly needsLogs: boolean;
}

/** The moment `outside.nowMs`. Later events are ignored. Pure. */
export function momentOf(activity: Activity, outside: Outside): Moment {
  const situation = situationOf(activity, outside);
  const scene = movingScene(situation);
  return {
    scene,
    sentence: sentenceOf(situation, scene),
    problem: activity.problem,
    needsLogs: needsLogs(situation),
  };
}

/**
 * From a write's first copy until every running node has committed it, and for as long as that is
 * news. Bookkeeping does not count, or the picture would change for no visible reason.
 */
function needsLogs(situation: Situation): boolean {
  const { states, running, recent } = situation;
  const settled = Math.min(...running.map(({ after }) => after.commitIndex));
  const entries = [
    ...[...states.values()].flatMap((one) =>
      between(one, Math.min(settled, one.after.commitIndex)),
    ),
    ...recent.flatMap((one) => between(one, one.before.commitIndex, one.after.commitIndex)),
  ];
  return (
    named(entries, situation).length > 0 ||
    running.some(({ detail }) => (detail?.snapshot?.index ?? 0) > settled) ||
    recent.some(({ fact }) => fact.kind === "snapshot")
  );
}
