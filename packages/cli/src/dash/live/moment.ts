import type { Scene } from "../diagram/scene.ts";
import type { Activity } from "./activity.ts";
import { movingScene } from "./moving-scene.ts";
import { sentenceOf } from "./news/sentence.ts";
import type { Outside } from "./outside.ts";
import { situationOf } from "./situation.ts";

/** All that the live page shows of one moment. */
export interface Moment {
  readonly scene: Scene;
  /** What is happening, and why. */
  readonly sentence: string;
  readonly problem: string | null;
}

/** The moment `outside.nowMs`. Later events are ignored. Pure. */
export function momentOf(activity: Activity, outside: Outside): Moment {
  const situation = situationOf(activity, outside);
  const scene = movingScene(situation);
  return { scene, sentence: sentenceOf(situation, scene), problem: activity.problem };
}
