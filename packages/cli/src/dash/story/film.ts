import type { LiveFrame } from "../live/live-frame.ts";
import type { Caption } from "./caption.ts";

/** A recorded story. Its steps grow while the nodes act, and never change afterwards. */
export interface Film {
  readonly name: string;
  readonly steps: readonly FilmStep[];
  readonly isComplete: boolean;
}

export interface FilmStep {
  /** The steps of one part of the story share this object. */
  readonly caption: Caption;
  /** The text that is new in this step. Its length sets the step's duration. */
  readonly sentence: string;
  readonly isSimulated: boolean;
  /** What to draw when this part of the step's motion, from 0 to 1, has passed. */
  readonly momentAt: (progress: number) => LiveFrame;
}
