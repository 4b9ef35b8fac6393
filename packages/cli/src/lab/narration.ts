import { wrapWords } from "../dash/text/sentences.ts";

const PREFIXES: Readonly<Record<Passage["kind"], string>> = {
  title: "",
  text: "",
  legend: "  ",
  logs: "  ",
  simulated: "  ",
  quote: "  > ",
  check: "✓ ",
};

/**
 * A piece of narration. A `quote` is the text of an event that a node reported. `logs` and
 * `simulated` are tables of the logs of real and simulated nodes, so their lines must not be
 * wrapped.
 */
export interface Passage {
  readonly kind: "title" | "text" | "legend" | "quote" | "logs" | "simulated" | "check";
  readonly text: string;
}

/** Receives the narration of a story (a scripted Raft lesson). */
export interface NarrationSink {
  write(passage: Passage): void;
  /** The story does not advance until this resolves. */
  pause(): Promise<void>;
}

/** Formats a passage as plain lines. Everything except logs is wrapped to `columns`. */
export function passageLines({ kind, text }: Passage, columns: number): string[] {
  const mark = PREFIXES[kind];
  const lines =
    kind === "logs" || kind === "simulated"
      ? text.split("\n")
      : wrapWords([text], { columns: columns - mark.length, rows: Infinity });
  return lines.map((line, at) => (at === 0 ? mark : " ".repeat(mark.length)) + line);
}
