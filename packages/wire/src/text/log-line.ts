import { visibleLines, visibleText } from "./visible-text.ts";

const LEVELS: Readonly<Record<number, string>> = {
  10: "trace",
  20: "debug",
  30: "info",
  40: "warn",
  50: "error",
  60: "fatal",
};

/** Fields that have their own column, or are the same on every line. */
const OMITTED_FIELDS = new Set(["level", "time", "msg", "pid", "hostname", "nodeId"]);
const STACK_FRAME = /\n {4}at /u;

function formatTime(value: unknown): string {
  if (typeof value !== "number" && typeof value !== "string") return "-";
  const time = new Date(value);
  return Number.isNaN(time.getTime())
    ? visibleText(String(value))
    : time.toISOString().slice(11, 23);
}

function formatField(value: unknown): string {
  if (typeof value === "string" && /^[\w.:/@-]+$/u.test(value)) return value;
  return visibleText(JSON.stringify(value));
}

/**
 * Formats a node's JSON log line as time, level, message and fields, followed by the message's stack
 * if it has one. Other lines are unchanged except that terminal control characters are escaped.
 * @param detail - `brief` shortens `info` lines and lines with an `event` field. The only field
 * that it keeps there is `pid`, which a user needs to kill the node.
 */
export function formatLogLine(line: string, detail: "full" | "brief" = "full"): string {
  let record: Readonly<Record<string, unknown>>;
  try {
    const parsed: unknown = JSON.parse(line);
    if (typeof parsed !== "object" || parsed === null) return visibleLines(line);
    record = parsed as Readonly<Record<string, unknown>>;
  } catch {
    return visibleLines(line);
  }
  const { level, msg: message = "" } = record;
  if (level === undefined || typeof message !== "string") return visibleLines(line);
  const levelName =
    typeof level === "number" ? (LEVELS[level] ?? String(level)) : formatField(level);
  const isBrief = detail === "brief" && ("event" in record || levelName === "info");
  const isShown = (name: string): boolean => (isBrief ? name === "pid" : !OMITTED_FIELDS.has(name));
  const fields = Object.entries(record)
    .filter(([name, value]) => isShown(name) && value !== undefined)
    .map(([name, value]) => `${visibleText(name)}=${formatField(value)}`);
  const lines = STACK_FRAME.test(message) ? message.split("\n") : [message];
  const [first, ...rest] = lines.map(visibleText);
  const head = [formatTime(record["time"]), levelName.padEnd(5), first, ...fields].join(" ");
  // The indent keeps an exception's text from passing for a record.
  return [head, ...rest].join("\n  ");
}
