import assert from "node:assert/strict";
import { getEventListeners, setMaxListeners } from "node:events";
import { mock } from "node:test";
import { test } from "./scene.ts";

const MANY = 12;

/** Its signal warns at the eleventh listener, as a program may choose. */
class LimitedController extends AbortController {
  constructor() {
    super();
    setMaxListeners(10, this.signal);
  }
}

function times<Value>(create: (name: string) => Value): Value[] {
  return Array.from({ length: MANY }, (_, at) => create(`name-${at}`));
}

test("sharing one AbortSignal among many calls causes no listener warning, and no leak", async (scene) => {
  const { endpoints } = await scene.cluster();
  const { client } = scene.program("app", { endpoints });
  const original = AbortController;
  const { mock: warnings } = mock.method(process, "emitWarning", () => undefined);
  globalThis.AbortController = LimitedController;
  const passToCalls = async (signal: AbortSignal): Promise<void> => {
    const calls = times(async (name) => {
      await using _watch = client.watch(name, { signal });
      await using _mirror = await client.mirror(name, { signal });
      await using _registration = await client.register(name, "", { signal });
      await client.withLock("shared", () => client.put(name, "", { signal }), { signal });
      // Never read.
      client.range(name, { signal });
    });
    await Promise.all(calls);
  };
  const share = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    await passToCalls(signal);
    // As the program's own timers and requests do.
    for (const listener of times(() => () => undefined)) signal.addEventListener("abort", listener);
  };
  try {
    const stop = new AbortController();
    await scene.until(passToCalls(stop.signal));
    assert.deepEqual(getEventListeners(stop.signal, "abort"), []);
    await scene.until(client.grantLease(10_000).then(share));
    await scene.until(client.withLock("lock", share));
    await scene.until(client.transact(share));
    await scene.until(client.transact((tx) => Promise.all(times((name) => tx.get(name)))));
    const work = (leading: { readonly signal: AbortSignal }) =>
      share(leading).then(() => stop.abort());
    await scene.until(client.lead("election", "", work, { signal: stop.signal }));
    assert.equal(warnings.callCount(), 0);
    // The program's own signal keeps its limit, which also shows that this test can see a warning.
    await scene.until(share(new AbortController()));
    assert.equal(warnings.callCount(), 1);
  } finally {
    globalThis.AbortController = original;
    warnings.restore();
  }
});
