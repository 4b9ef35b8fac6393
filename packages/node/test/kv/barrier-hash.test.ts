import assert from "node:assert/strict";
import { test } from "node:test";
import { defineStateMachine } from "@quorate/client/lib";
import { ApplicationCost } from "../../src/kv/application/application-cost.ts";
import { HostedApplication } from "../../src/kv/application/hosted-application.ts";
import { LoggedMachine } from "../../src/kv/machine/logged-machine.ts";

test("move to effects: a slow hash is computed at a barrier, and only there, although its budget is spent", () => {
  const replayer = defineStateMachine({ n: 0 }).command("next", (state) => ++state.n)();
  let nowMs = 0;
  const cost = new ApplicationCost({ nowMs: () => (nowMs += 1000) });
  const hosted = new HostedApplication(new LoggedMachine(replayer), cost);
  const hashAfterCall = () => {
    hosted.apply(Buffer.from("next"), { index: 1, timeMs: 1 });
    return hosted.hash();
  };
  assert.notEqual(hashAfterCall(), null);
  assert.equal(hashAfterCall(), null);
  const body = new Uint8Array(0);
  hosted.applyEntry({ kind: "machine", step: "barrier", base: 0, offset: 0, label: body, body });
  assert.notEqual(hosted.hash(), null);
  assert.equal(hashAfterCall(), null);
});
