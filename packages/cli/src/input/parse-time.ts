import { plainSpelling } from "@quorate/wire/text";

import { parseDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

const DAY_PATTERN = /(?<day>\d{4}-\d\d-\d\d|today|yesterday)/u.source;
const TIME_OF_DAY_PATTERN =
  /(?<hour>\d\d?)(?::(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?|(?= ?[ap]m))/u
    .source;
const ZONE_PATTERN = /(?<zone>z|utc|gmt|[+-](?:[01]\d|2[0-3])(?::?[0-5]\d)?)/u.source;
const DATE_TIME_PATTERN = new RegExp(
  `^(?:${DAY_PATTERN}(?:t| at | |$))?(?:${TIME_OF_DAY_PATTERN} ?(?<half>[ap]m)? ?${ZONE_PATTERN}?)?$`,
  "u",
);

/**
 * Parses a time in the past: `2026-03-01T14:05:00Z`, `2026-03-01 14:05`, `14:05:30`, `yesterday
 * 2pm` or `10m ago`. Without a zone, it is this machine's local time. Omitted fields are zero, so
 * `14:05` means 14:05:00.000.
 * @throws CommandError `usage` if the time is invalid, is in the future, or is skipped or repeated
 * by a change of daylight saving time.
 */
export function parseTime(text: string, nowMs: number = Date.now()): Date {
  const normalized = plainSpelling(text).toLowerCase().replaceAll(/\s+/gu, " ").trim();
  const age = /^(.*)ago$/isu.exec(plainSpelling(text))?.[1];
  const ageMs = age === undefined ? null : parseDuration(age, Infinity);
  const instants = ageMs === null ? parseInstants(normalized, nowMs) : [nowMs - Math.round(ageMs)];
  if (instants === null || instants.some((instantMs) => instantMs < 0)) {
    throw invalidTimeError(text, normalized);
  }
  const [timeMs, repeatedTimeMs] = instants;
  if (timeMs === undefined) {
    throw new CommandError("usage", `"${text}" does not exist in this machine's time zone`, {
      why: ["the clocks skipped it when daylight saving time began"],
      try: ["add the offset from UTC that you mean, such as +01:00"],
    });
  }
  if (repeatedTimeMs !== undefined) {
    throw new CommandError("usage", `"${text}" occurs twice in this machine's time zone`, {
      why: ["the clocks were set back when daylight saving time ended"],
      try: instants.map((instantMs) => formatTime(new Date(instantMs))),
    });
  }
  if (timeMs <= nowMs) return new Date(timeMs);
  throw new CommandError("usage", `"${text}" is in the future`, {
    why: [`it is now ${formatTime(new Date(nowMs))} on this machine`],
    try: /^\d\d?[: ap]/u.test(normalized) ? [`"yesterday ${normalized}"`] : [],
  });
}

/** Local time with its offset, which {@link parseTime} reads back: `2026-03-01T14:05:30+01:00`. */
export function formatTime(time: Date): string {
  const offsetMs = localOffsetMs(time.getTime());
  const local = new Date(time.getTime() + offsetMs).toISOString().replace(/(?:\.000)?Z$/u, "");
  if (offsetMs === 0) return `${local}Z`;
  const offset = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return `${local}${offsetMs < 0 ? "-" : "+"}${offset}`;
}

/**
 * The instants that the text can mean, oldest first. There is usually one, but none or two around a
 * change of daylight saving time. Null if the text is not a time.
 */
function parseInstants(text: string, nowMs: number): number[] | null {
  const fields = text === "" ? undefined : DATE_TIME_PATTERN.exec(text)?.groups;
  if (fields === undefined) return null;
  const { day = "today", zone } = fields;
  const zoneMs = zone === undefined ? null : zoneOffsetMs(zone);
  const todayMs = nowMs + (zoneMs ?? localOffsetMs(nowMs));
  const date = /^\d/u.test(day)
    ? day
    : new Date(todayMs - (day === "today" ? 0 : DAY_MS)).toISOString().slice(0, 10);
  const isoText = `${date}T${formatTimeOfDay(fields)}Z`;
  const parsedAsUtcMs = Date.parse(isoText);
  // `Date` would turn February 30 into a day in March.
  if (Number.isNaN(parsedAsUtcMs) || new Date(parsedAsUtcMs).toISOString() !== isoText) return null;
  if (zoneMs !== null) return [parsedAsUtcMs - zoneMs];
  const offsets = new Set([
    localOffsetMs(parsedAsUtcMs - DAY_MS),
    localOffsetMs(parsedAsUtcMs + DAY_MS),
  ]);
  return [...offsets]
    .map((offsetMs) => parsedAsUtcMs - offsetMs)
    .filter((instantMs) => instantMs + localOffsetMs(instantMs) === parsedAsUtcMs);
}

/**
 * Formats the matched fields as `HH:MM:SS.mmm`. `half` is "am" or "pm". An impossible hour such as
 * `13pm` becomes 99, so that the caller rejects it like any other field that is out of range.
 */
function formatTimeOfDay(fields: Readonly<Record<string, string | undefined>>): string {
  const { hour = "0", minute = "00", second = "00", fraction = "", half } = fields;
  let hours = Number(hour);
  if (half !== undefined) {
    hours = hours < 1 || hours > 12 ? 99 : (hours % 12) + (half === "pm" ? 12 : 0);
  }
  const ms = fraction.padEnd(3, "0").slice(0, 3);
  return `${String(hours).padStart(2, "0")}:${minute}:${second}.${ms}`;
}

function zoneOffsetMs(zone: string): number {
  const [, sign, hours = "0", minutes = "0"] = /^([+-])(\d\d):?(\d\d)?$/u.exec(zone) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

function localOffsetMs(instantMs: number): number {
  return -new Date(instantMs).getTimezoneOffset() * MINUTE_MS;
}

function invalidTimeError(text: string, normalized: string): CommandError {
  const message = `"${text}" is not a time`;
  if (/^\d+$/u.test(normalized)) {
    return new CommandError("usage", message, { try: [`--to-rev ${normalized}   (a revision)`] });
  }
  if (parseDuration(text, Infinity) !== null) {
    return new CommandError("usage", message, { try: [`"${normalized} ago"   (with the quotes)`] });
  }
  return new CommandError("usage", message, {
    why: ["a date is YEAR-MONTH-DAY, and a zone is Z, UTC or an offset such as +01:00"],
    try: ['"10m ago"', "14:05:30", '"yesterday 2pm"', "2026-03-01T14:05:00Z"],
  });
}
