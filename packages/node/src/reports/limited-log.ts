import type { Clock } from "../ports/clock.ts";
import type { Log } from "./log.ts";

/** Token bucket size: the lines of one kind that may be written in a burst. */
const BURST = 300;
/** After a burst, one line is allowed per interval. */
const REFILL_INTERVAL_MS = 500;
/** The most kinds of log line that get their own rate limit. Further kinds share one. */
const KINDS_MAX = 256;

type Level = keyof Log;
type Fields = Readonly<Record<string, unknown>>;

/**
 * Limits the rate of each kind of log line, so that no client can fill the disk or drown out other
 * lines. After lines have been dropped, the next logged line of the same kind gives their number in
 * `skipped`. Access-control changes are always logged, because only `root` can cause them.
 */
export function rateLimitedLog(log: Log, clock: Pick<Clock, "nowMs">): Log {
  const bucketsByKind = new Map<string, { tokens: number; atMs: number; skipped: number }>();
  const write = (level: Level, fields: Fields, text: string): void => {
    if (fields["event"] === "accessChanged") return log[level](fields, text);
    const lineKind = `${level} ${kindOf(fields, text)}`;
    const kind = bucketsByKind.size < KINDS_MAX || bucketsByKind.has(lineKind) ? lineKind : "";
    const nowMs = clock.nowMs();
    const bucket = bucketsByKind.get(kind) ?? { tokens: BURST, atMs: nowMs, skipped: 0 };
    const tokens = Math.min(BURST, bucket.tokens + (nowMs - bucket.atMs) / REFILL_INTERVAL_MS);
    const { skipped } = bucket;
    if (tokens < 1) {
      return void bucketsByKind.set(kind, { tokens, atMs: nowMs, skipped: skipped + 1 });
    }
    bucketsByKind.set(kind, { tokens: tokens - 1, atMs: nowMs, skipped: 0 });
    log[level](skipped === 0 ? fields : { ...fields, skipped }, text);
  };
  const forLevel = (level: Level): Log[Level] =>
    ((first: Fields | string, text = "") =>
      typeof first === "string"
        ? write(level, {}, first)
        : write(level, first, text)) as Log[Level];
  return { debug: forLevel("debug"), info: forLevel("info"), warn: forLevel("warn") };
}

/**
 * A line's kind is its `event` or `code` field. Without those, it is the first two words of the
 * text, because the parts that vary, such as names and numbers, come later.
 */
function kindOf({ event, code }: Fields, text: string): string {
  const kind = event ?? code;
  return typeof kind === "string" ? kind : text.split(" ", 2).join(" ");
}
