import assert from "node:assert/strict";
import { test } from "node:test";

import { RequestError } from "@quorate/client/lib";

import { describeExitCodes, EXIT_CODES, exitCodeOf } from "../../src/shell/exit-codes.ts";
import type { ExitReason } from "../../src/shell/exit-codes.ts";
import { ConnectionError } from "@quorate/wire/net";
import { exitReasonOf } from "../../src/target/request-failure.ts";

const DOCUMENTED_CODES: Readonly<Record<ExitReason, number>> = {
  done: 0,
  failed: 1,
  usage: 2,
  notFound: 3,
  unreachable: 4,
  notApplied: 5,
  outcomeUnknown: 6,
  conditionFalse: 7,
  checkFailed: 8,
  localConflict: 9,
  denied: 10,
  interrupted: 130,
  terminated: 143,
};

test("exit codes: every exit reason has its documented, unique code", () => {
  for (const [reason, { code }] of Object.entries(EXIT_CODES)) {
    assert.equal(code, DOCUMENTED_CODES[reason as ExitReason], reason);
    assert.equal(exitCodeOf(reason as ExitReason), code);
  }
  const codes = Object.values(EXIT_CODES).map(({ code }) => code);
  assert.equal(new Set(codes).size, Object.keys(DOCUMENTED_CODES).length);
});

test("exit codes: the help lists each code with its meaning, in order", () => {
  const lines = describeExitCodes().trimEnd().split("\n").slice(1);
  assert.deepEqual(
    lines.map((line) => Number(/^ +(?<code>\d+) {2}/u.exec(line)?.groups?.["code"])),
    Object.values(DOCUMENTED_CODES),
  );
  for (const { meaning } of Object.values(EXIT_CODES)) {
    assert.equal(lines.filter((line) => line.endsWith(`  ${meaning}`)).length, 1, meaning);
  }
});

test("exit codes: a failed write exits 5 only if definitely not applied, and 6 if its outcome is unknown", () => {
  const failure = (code: RequestError["code"], outcome: "notApplied" | "unknown"): RequestError =>
    new RequestError(code, outcome, { message: code });
  assert.equal(exitReasonOf(failure("noLeader", "notApplied"), true), "notApplied");
  assert.equal(exitReasonOf(failure("timeout", "notApplied"), true), "notApplied");
  assert.equal(exitReasonOf(failure("timeout", "unknown"), true), "outcomeUnknown");
  assert.equal(exitReasonOf(failure("leadershipLost", "unknown"), true), "outcomeUnknown");
  assert.equal(exitReasonOf(failure("connectionLost", "unknown"), true), "outcomeUnknown");
  assert.equal(exitReasonOf(failure("unreachable", "notApplied"), true), "unreachable");
  assert.equal(exitReasonOf(failure("tooLarge", "notApplied"), true), "failed");
  const silent = new ConnectionError("timeout", "a:1", { message: "no hello", accepted: true });
  const attempts = [{ endpoint: "a:1", nodeId: null, error: silent, count: 1 }];
  const paused = new RequestError("unreachable", "notApplied", { message: "paused", attempts });
  assert.equal(exitReasonOf(paused, true), "notApplied", "a paused node is there");
  assert.equal(exitReasonOf(failure("unreachable", "unknown"), true), "outcomeUnknown");
  const sent = new RequestError("unreachable", "unknown", { message: "paused", attempts });
  assert.equal(exitReasonOf(sent, true), "outcomeUnknown");
  assert.equal(exitReasonOf(failure("timeout", "notApplied"), false), "notApplied");
});
