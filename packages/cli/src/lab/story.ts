import type { Stage } from "./stage.ts";

/** A situation of the Raft paper, played on real daemons. */
export interface Story {
  readonly name: string;
  readonly title: string;
  /** The rule that saved the day. */
  readonly rule: string;
  /** Where the paper or the dissertation has it. */
  readonly read: string;
  play(stage: Stage): Promise<void>;
}

/** A part of a narration. `quote`: a node's own words. `logs`, `simulated`: lines that must not be wrapped. */
export interface Passage {
  readonly kind: "title" | "text" | "legend" | "quote" | "logs" | "simulated" | "check";
  readonly text: string;
}

/** Whoever a story is told to. */
export interface Audience {
  hear(passage: Passage): void;
  /** The cluster stays as it is until this resolves. */
  pause(): Promise<void>;
}
