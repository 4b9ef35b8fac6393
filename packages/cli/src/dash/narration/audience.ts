/**
 * A piece of narration. A `quote` is a node's own event text. The lines of `logs` and `simulated`
 * must not be wrapped.
 */
export interface Passage {
  readonly kind: "title" | "text" | "legend" | "quote" | "logs" | "simulated" | "check";
  readonly text: string;
}

/** Receives a story's narration. */
export interface Audience {
  hear(passage: Passage): void;
  /** The story does not advance until this resolves. */
  pause(): Promise<void>;
}
