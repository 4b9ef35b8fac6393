import assert from "node:assert/strict";
import { test } from "node:test";
import { createLogger } from "../../src/reports/log.ts";
import { rateLimitedLog } from "../../src/reports/limited-log.ts";
import { SimClock } from "../server/sim-clock.ts";

function setUp() {
  const clock = new SimClock();
  const lines: Record<string, unknown>[] = [];
  const destination = { write: (line: string) => void lines.push(JSON.parse(line) as {}) };
  const logger = createLogger({ nodeId: "n1", logLevel: "info", logFile: null }, destination);
  return { clock, lines, log: rateLimitedLog(logger, clock) };
}

test("log rate limit: a repeated message is suppressed and counted, without suppressing other messages", () => {
  const { clock, lines, log } = setUp();
  for (let at = 0; at < 10_000; at++) log.info({ at }, `closed a connection: number ${at}`);
  log.info("stopped");
  assert.deepEqual([lines.length, lines.at(-1)?.["msg"]], [301, "stopped"]);
  clock.pass(1000);
  for (let at = 0; at < 5; at++) log.info({}, "closed a connection: again");
  assert.deepEqual(
    lines.slice(301).map(({ skipped }) => skipped),
    [9700, undefined],
  );
});

test("log rate limit: a flood of distinct messages is limited too", () => {
  const { lines, log } = setUp();
  for (let at = 0; at < 10_000; at++) log.warn({}, `client ${at} failed`);
  assert.equal(lines.length, 256 + 300);
});

test("log rate limit: changes of users and roles are never suppressed", () => {
  const { lines, log } = setUp();
  for (let at = 0; at < 1000; at++) log.info({ event: "accessChanged" }, "changed access");
  assert.equal(lines.length, 1000);
});
