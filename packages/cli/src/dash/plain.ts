import { canStillFold, CLUSTER_SUBJECT, type FeedLine } from "./event-feed.ts";
import { printable, timeOfDay } from "./format.ts";
import { sentences } from "./screens/sentences.ts";
import type { Moment } from "./history.ts";
import { type ClusterView, selectView } from "./select.ts";
import { toAscii } from "./widgets/ascii.ts";
import { severityGlyph } from "./widgets/event-lines.ts";

export interface PlainLogOptions {
  readonly hint: (text: string) => string;
  readonly ascii: boolean;
  readonly write: (line: string) => void;
}

/**
 * The dashboard as lines of text, for pipes, files and screen readers. It prints each event once,
 * when no repeat can be merged into it any more, and a summary whenever the cluster's state
 * changes.
 */
export class PlainLog {
  readonly #options: PlainLogOptions;
  #written = 0;
  #summary = "";

  constructor(options: PlainLogOptions) {
    this.#options = options;
  }

  /** Writes the new lines that can no longer change; with `isFinal`, all new lines. */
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
      this.#write(
        `${timeOfDay(view.nowMs, "ms")} = ${CLUSTER_SUBJECT} ${sentences(model).join(" ")}`,
      );
    }
  }

  #write(line: string): void {
    this.#options.write(this.#options.ascii ? toAscii(line) : line);
  }
}

function feedText(line: FeedLine): string {
  const times = line.times > 1 ? ` ×${line.times}` : "";
  const glyph = severityGlyph(line.severity);
  const subject = printable(line.subject ?? CLUSTER_SUBJECT);
  return `${timeOfDay(line.atMs, "ms")} ${glyph} ${subject} ${printable(line.text)}${times}`;
}
