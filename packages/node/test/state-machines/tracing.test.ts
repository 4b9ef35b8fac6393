import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { RequestEndMessage } from "@quorate/client/lib";
import { ListCluster } from "./list-cluster.ts";
import { test } from "../applications/scene.ts";

test("tracing: a state machine's failed call ends with its reason, and a refusal with no error", async (scene) => {
  const cluster = new ListCluster(scene);
  await scene.start(cluster);
  await cluster.apply("add", "first");
  // Other tests of this process may have left clients.
  const isOwn = new AsyncLocalStorage<true>();
  const errors: unknown[] = [];
  const onEnd = (message: unknown): void => {
    const { request, error } = message as RequestEndMessage;
    if (isOwn.getStore() === true && /^(?:command|query)$/u.test(request.operation)) {
      errors.push(error);
    }
  };
  subscribe("quorate:request:end", onEnd);
  try {
    const { list } = cluster;
    for (const call of [
      () => list.apply("add", "second"),
      () => list.apply("ring", "refused"),
      () => list.apply("act", [["throw"]]),
      () => list.query("unknown"),
    ]) {
      await scene.until(isOwn.run(true, call).catch(() => null));
    }
  } finally {
    unsubscribe("quorate:request:end", onEnd);
  }
  const failure = (reason: string) => ({ code: "invalid", outcome: "notApplied", reason });
  assert.deepEqual(errors, [null, null, failure("handlerFailed"), failure("invalidCall")]);
});
