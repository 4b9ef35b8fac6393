import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { formatTime, parseTime } from "../../src/input/parse-time.ts";
import { CommandError } from "../../src/shell/errors.ts";

const NOW_MS = Date.parse("2026-11-20T15:00:00Z");
const OWN_ZONE = process.env["TZ"];

function parsedIn(zone: string, text: string, nowMs: number = NOW_MS): string {
  process.env["TZ"] = zone;
  return parseTime(text, nowMs).toISOString().replace(".000", "");
}

function refusalIn(zone: string, text: string): CommandError {
  try {
    parsedIn(zone, text);
  } catch (error) {
    assert.ok(error instanceof CommandError && error.code === "usage", String(error));
    return error;
  }
  return assert.fail(`"${text}" was accepted`);
}

afterEach(() => {
  if (OWN_ZONE === undefined) delete process.env["TZ"];
  else process.env["TZ"] = OWN_ZONE;
});

test("parseTime: uses the local time zone unless the input names a zone", () => {
  for (const [text, expected] of Object.entries({
    "2026-03-01T14:05:00Z": "2026-03-01T14:05:00Z",
    "2026-03-01 14:05:00.123456 UTC": "2026-03-01T14:05:00.123Z",
    "2026-03-01T14:05+05:30": "2026-03-01T08:35:00Z",
    "2026-03-01 14:05:00 -0800": "2026-03-01T22:05:00Z",
    "2026-03-01 14:05": "2026-03-01T13:05:00Z",
    "2026-07-01T14:05": "2026-07-01T12:05:00Z",
    "2026-03-01": "2026-02-28T23:00:00Z",
    "9:05": "2026-11-20T08:05:00Z",
    " 14:05:30,5 ": "2026-11-20T13:05:30.500Z",
    "2:05 PM": "2026-11-20T13:05:00Z",
    "12am": "2026-11-19T23:00:00Z",
    "today 12pm": "2026-11-20T11:00:00Z",
    "Yesterday at 23:59": "2026-11-19T22:59:00Z",
    "10m ago": "2026-11-20T14:50:00Z",
    "1h30m ago": "2026-11-20T13:30:00Z",
    "1,5 hours ago": "2026-11-20T13:30:00Z",
    "2 days 1 second ago": "2026-11-18T14:59:59Z",
  })) {
    assert.equal(parsedIn("Europe/Berlin", text), expected, text);
  }
});

test("parseTime: the date defaults to today in the input's time zone", () => {
  assert.equal(parsedIn("Pacific/Auckland", "03:00"), "2026-11-20T14:00:00Z");
  assert.equal(parsedIn("Pacific/Auckland", "03:00Z"), "2026-11-20T03:00:00Z");
});

test("parseTime: across a DST change, 'yesterday' is a calendar day and '1d ago' is 24 hours", () => {
  const nowMs = Date.parse("2026-10-25T11:00:00Z");
  assert.equal(parsedIn("Europe/Berlin", "yesterday 12:00", nowMs), "2026-10-24T10:00:00Z");
  assert.equal(parsedIn("Europe/Berlin", "1d ago", nowMs), "2026-10-24T11:00:00Z");
});

test("parseTime: rejects a local time that daylight saving time skips or repeats", () => {
  assert.match(refusalIn("America/New_York", "2026-03-08 02:30").message, /does not exist/u);
  assert.deepEqual(refusalIn("Europe/Berlin", "2026-10-25 02:30").remedies, [
    "2026-10-25T02:30:00+02:00",
    "2026-10-25T02:30:00+01:00",
  ]);
  assert.match(refusalIn("Australia/Lord_Howe", "2026-04-05 01:45").message, /twice/u);
});

test("parseTime: rejects a future time instead of assuming the previous day", () => {
  assert.match(refusalIn("UTC", "2027-01-01").message, /in the future/u);
  assert.deepEqual(refusalIn("UTC", "15:01").remedies, ['"yesterday 15:01"']);
});

test("parseTime: rejects ambiguous or malformed input", () => {
  for (const text of [
    ["", "ago", "14", "10m", "10 months ago", "1,500s ago", "-5m ago", "999999999w ago"],
    ["03/01/2026", "2026-02-30", "24:00", "9:60", "13pm", "14:05 CST", "14:05+25:00"],
  ].flat()) {
    assert.match(refusalIn("UTC", text).message, /is not a time/u, text);
  }
});

test("parseTime: rejects the unit M, which could mean minutes or months", () => {
  for (const text of ["6M ago", "1h 6 M ago"]) {
    assert.match(refusalIn("UTC", text).message, /minutes or months/u);
  }
  assert.equal(parsedIn("UTC", "6 Min ago"), parsedIn("UTC", "2:54 PM"));
});

test("parseTime: round-trips the output of formatTime in several time zones", () => {
  for (const zone of ["UTC", "America/St_Johns", "Asia/Kathmandu", "Europe/Berlin"]) {
    process.env["TZ"] = zone;
    for (let timeMs = NOW_MS; timeMs > NOW_MS - 30 * 86_400_000; timeMs -= 3_000_250) {
      assert.equal(parseTime(formatTime(new Date(timeMs)), NOW_MS).getTime(), timeMs);
    }
  }
});
