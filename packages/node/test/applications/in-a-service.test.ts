import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { generateKeyPairSync } from "node:crypto";
import { test } from "node:test";
import { inspect } from "node:util";

import { QuorateClient, systemPlatform } from "@quorate/client/lib";
import { test as sceneTest } from "./scene.ts";

const requests = new AsyncLocalStorage<string>();

async function checkOutBasket(call: () => Promise<unknown>): Promise<void> {
  await call();
}

sceneTest("a failed call's stack names the function that awaited it", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const { client } = scene.program("service", { endpoints: cluster.endpoints, timeoutMs: 300 });
  const soon = { timeoutMs: 300, signal: null };
  const check = async (...calls: (() => Promise<unknown>)[]): Promise<void> => {
    for (const call of calls) {
      await assert.rejects(
        scene.until(checkOutBasket(call)),
        { stack: /checkOutBasket/u },
        String(call),
      );
    }
  };
  await scene.until(client.lock("job"));
  await scene.until(client.semaphore("pool", 1).acquire());
  await scene.until(client.compact((await scene.until(client.put("a", "1"))).revision));
  await check(
    () => client.put("a", "2", { ifRevision: 999 }),
    () => client.lock("job", soon),
    () => client.semaphore("pool", 1).acquire(soon),
    () => client.semaphore("pool", 1).withPermit(() => 1, soon),
    () => client.watch("a", { startRevision: 1 }).next(),
  );
  cluster.stop();
  await check(
    () => client.get("a"),
    () => client.list("a"),
    () => client.put("a", "1", { ttlMs: 5000 }),
    () => client.namespace("n/").delete("a"),
    () => client.range("a").next(),
    () => client.json().update("a", () => 1),
    () => client.transact((tx) => tx.get("a")),
    () => client.grantLease(5000),
    () => client.mirror("a", soon),
    () => client.register("web", "1", soon),
    () => client.auth.info(),
  );
});

sceneTest("callbacks run in the async context that registered them", async (scene) => {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const { client } = scene.program("service", { endpoints: cluster.endpoints });
  const seen: unknown[] = [];
  const note = (): void => void seen.push(requests.getStore());
  const register = async (): Promise<void> => {
    await client.watch("a", { onConnect: note }).opened;
    (await client.lock("job")).signal.addEventListener("abort", note);
  };
  await scene.until(requests.run("first", register));
  await scene.until(requests.run("second", () => client.close()));
  assert.deepEqual(seen, ["first", "first"]);
});

test("the client's timers do not inherit a request's async context", async () => {
  const { promise, resolve } = Promise.withResolvers();
  requests.run("first", () => systemPlatform.stack.after(0, () => resolve(requests.getStore())));
  assert.equal(await promise, undefined);
});

test("a client configuration error names a missing file, but never includes a private key or password", () => {
  const logged = (options: unknown): string => {
    try {
      return assert.fail(inspect(new QuorateClient(options as never).endpoints));
    } catch (error) {
      assert.equal((error as Error).name, "RequestError");
      return inspect(error);
    }
  };
  const der = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "der" });
  const pem = "-----BEGIN CERTIFICATE-----";
  for (const key of [der.toString("base64"), der.toString("hex"), "shop:open-sesame"]) {
    for (const options of [{ tls: { ca: pem, cert: pem, key } }, { credentials: key }]) {
      assert.ok(!logged(options).includes(key.slice(-10)));
    }
  }
  for (const url of ["quorate://shop:sesame@db:7001", "db:7001?password=sesame"]) {
    for (const options of [url, { endpoints: url }, { endpoints: [url] }]) {
      assert.doesNotMatch(logged(options), /sesame/u);
    }
  }
  for (const ca of ["/no/such/file", "certs/ca.pem"]) {
    assert.ok(logged({ tls: { ca } }).includes(ca));
  }
});
