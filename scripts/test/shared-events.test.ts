import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestEvent } from "node:test/reporters";
import { SHARED_PROCESS, SharedEvents } from "./shared-events.ts";

const FILES = ["one.test.ts", "other.test.ts"];

function ended(
  type: "test:pass" | "test:fail",
  place: { readonly name: string; readonly file: string; readonly nesting: number },
  details: { readonly type: "suite" | "test"; readonly failureType?: string },
): TestEvent {
  const error = { failureType: details.failureType };
  return {
    type,
    data: { ...place, details: { type: details.type, error } },
  } as unknown as TestEvent;
}

const ofFile = (name: string) => ({ name, file: SHARED_PROCESS, nesting: 0 });

test("test runner: when test files share a process, the report shows their tests without the suite that wraps each file", () => {
  const events = new SharedEvents(FILES);
  const inner = { name: "a claim", file: "/one.test.ts", nesting: 1 };
  const reported = events.translate(ended("test:fail", inner, { type: "test" }));
  assert.deepEqual(reported, ended("test:fail", { ...inner, nesting: 0 }, { type: "test" }));
  const suite = { type: "suite", failureType: "subtestsFailed" } as const;
  assert.equal(events.translate(ended("test:fail", ofFile("one.test.ts"), suite)), null);
  assert.deepEqual(events.unfinished, ["other.test.ts"]);
  assert.equal(events.unloadable, 0);
});

test("test runner: reports a failure if a test file cannot be loaded, or exits the process that it shares with other files", () => {
  const events = new SharedEvents(FILES);
  const suite = { type: "suite", failureType: "testCodeFailure" } as const;
  const unloadable = ended("test:fail", ofFile("one.test.ts"), suite);
  assert.equal(events.translate(unloadable), unloadable);
  assert.equal(events.unloadable, 1);
  const end = ended("test:fail", ofFile("scripts/test/shared-process.ts"), { type: "test" });
  assert.equal(events.translate(end), null);
  const [failure] = events.earlyExitFailures(events.unfinished);
  assert.ok(failure?.type === "test:fail");
  assert.match(failure.data.name, /was ended in other\.test\.ts$/u);
});

test("test runner: when files share a process, that process's stderr is forwarded", () => {
  const event: TestEvent = { type: "test:stderr", data: { file: SHARED_PROCESS, message: "why" } };
  assert.equal(new SharedEvents(FILES).translate(event), event);
});
