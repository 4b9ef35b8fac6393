import { canStillFold, type FeedLine } from "./event-feed.ts";
import { printable, timeOfDay } from "./format.ts";
import { sentences } from "./screens/sentences.ts";
import type { Moment } from "./history.ts";
import { type ClusterView, selectView } from "./select.ts";
import { toAscii } from "./widgets/ascii.ts";
import { severityGlyph } from "./widgets/event-lines.ts";

/** How {@link PlainLog} writes. */
export interface PlainLogOptions {
  readonly hint: (text: string) => string;
  readonly ascii: boolean;
  readonly write: (line: string) => void;
}

/**
 * The dashboard as lines of text, for pipes, files and screen readers: every event once, when
 * nothing can fold into it any more, and the state of the cluster whenever it changes.
 */
export class PlainLog {
  readonly #options: PlainLogOptions;
  #written = 0;
  #summary = "";

  constructor(options: PlainLogOptions) {
    this.#options = options;
  }

  /** Writes what can no longer change since the last call; with `isFinal`, all that is new. */
  update({ cluster, atMs: nowMs }: Moment, isFinal = false): void {
    for (const line of cluster.feed.filter(({ number }) => number > this.#written)) {
      if (!isFinal && canStillFold(line, nowMs)) break;
      this.#written = Math.max(this.#written, line.number);
      this.#write(feedText(line));
    }
    this.#summarize(selectView(cluster, nowMs));
  }

  #summarize(view: ClusterView): void {
    const model = { view, hint: this.#options.hint };
    const conditions = view.rows.map((row) => `${row.id} ${row.condition}`).join(" ");
    const { reasons, term, up, size } = view.report;
    const summary = [view.health, term, up, size, conditions, ...reasons].join(" ");
    if (summary !== this.#summary && view.isSettled) {
      this.#summary = summary;
      this.#write(`${timeOfDay(view.nowMs, "ms")} = all ${sentences(model).join(" ")}`);
    }
  }

  #write(line: string): void {
    this.#options.write(this.#options.ascii ? toAscii(line) : line);
  }
}

function feedText(line: FeedLine): string {
  const times = line.times > 1 ? ` ×${line.times}` : "";
  const glyph = severityGlyph(line.severity);
  const subject = printable(line.subject ?? "all");
  return `${timeOfDay(line.atMs, "ms")} ${glyph} ${subject} ${printable(line.text)}${times}`;
}
