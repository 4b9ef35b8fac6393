import type { Violations } from "@quorate/node/playback";
import type { LiveFrame } from "../live/live-frame.ts";
import type { Caption } from "./caption.ts";
import type { Exchange } from "./exchange-panel.ts";

/**
 * The recording of a story (a scripted Raft lesson), for playback. Steps are appended while the
 * nodes run, and existing steps never change.
 */
export interface Film {
  readonly name: string;
  readonly steps: readonly FilmStep[];
  readonly isComplete: boolean;
}

export interface FilmStep {
  /**
   * The text above the diagram. Consecutive steps with the same caption share one object, so
   * captions can be compared by reference.
   */
  readonly caption: Caption;
  /** The text that is new in this step. Its length sets the step's duration. */
  readonly sentence: string;
  /** Whether the step comes from a simulation instead of real nodes. */
  readonly isSimulated: boolean;
  readonly exchange: Exchange | null;
  /** Set in a step that lists Raft's five properties. Empty if they all hold. */
  readonly violations: Violations | null;
  /** Returns the frame to draw when the step's animation has reached `progress`, from 0 to 1. */
  readonly frameAt: (progress: number) => LiveFrame;
}
