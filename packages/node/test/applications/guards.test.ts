import assert from "node:assert/strict";
import type { QuorateClient } from "@quorate/client/lib";
import { simCertificate } from "../../../sim/src/network/sim-tls.ts";
import { test } from "./scene.ts";

const TTL = { ttlMs: 3000 };

type Holding = { readonly signal: AbortSignal };

/** Resolves with the argument that `run` passes to its callback. The callback never returns. */
function captureHolding(
  run: (work: (holding: Holding) => Promise<void>) => unknown,
): Promise<Holding> {
  return new Promise((resolve) => void run((holding) => new Promise(() => resolve(holding))));
}

const HOLDERS: Record<string, (client: QuorateClient, name: string) => Promise<Holding>> = {
  grantLease: (client) => client.grantLease(TTL.ttlMs),
  lock: (client, name) => client.lock(name, TTL),
  campaign: (client, name) => client.campaign(name, "", TTL),
  withLock: (client, name) => captureHolding((work) => client.withLock(name, work, TTL)),
  lead: (client, name) => captureHolding((work) => client.lead(name, "", work, TTL)),
};

for (const [kind, hold] of Object.entries(HOLDERS)) {
  test(`${kind}: the abort signal immediately reports a lease that expired during a process pause`, async (scene) => {
    const { endpoints } = await scene.cluster({ hosts: ["n1"] });
    const app = scene.program("app", { endpoints });
    const take = async (name: string) => (await scene.until(hold(app.client, name))).signal;
    const [a, b, c] = [await take("a"), await take("b"), await take("c")];
    const derived = AbortSignal.any([await take("d")]);
    a.throwIfAborted();
    const resume = app.pause();
    await scene.runFor(2 * TTL.ttlMs);
    assert.equal(a.aborted, true);
    assert.partialDeepStrictEqual({ ...b.reason }, { code: "leaseNotFound" });
    assert.throws(() => c.throwIfAborted(), { code: "leaseNotFound" });
    const put = app.client.put("late", "", { signal: derived });
    resume();
    await assert.rejects(scene.until(put), { code: "canceled", outcome: "notApplied" });
  });
}

test("revert: a time in the future is refused", async (scene) => {
  const { endpoints } = await scene.cluster({ hosts: ["n1"] });
  const { client } = scene.program("app", { endpoints });
  await scene.until(client.put("k", "mistake"));
  const revert = client.revert("k", { to: new Date("2999-01-01") });
  await assert.rejects(scene.until(revert), { code: "invalid", message: /in the future/u });
});

test("auth: requireTls needs force while it would lock out connected plaintext clients", async (scene) => {
  const { endpoints } = await scene.cluster({ issuer: "ownCa" });
  scene.streams.setCertificate(
    "admin",
    simCertificate({ kind: "admin", name: "", serial: "1", clusterId: "main" }),
  );
  const { auth } = scene.program("admin", { endpoints: ["n1:7001"] }).client;
  await scene.until(auth.addRole("app"));
  await scene.until(scene.program("shop", { endpoints }).client.status("n3:7001"));
  await assert.rejects(scene.until(auth.change([{ kind: "requireTls" }])), /lock out .* shop/u);
  const heal = scene.partition("admin", ["n3"]);
  await assert.rejects(scene.until(auth.change([{ kind: "requireTls" }])), /n3 did not say/u);
  heal();
  assert.equal((await scene.until(auth.info())).isTlsRequired, false);
  await scene.until(auth.change([{ kind: "requireTls" }], { force: true }));
  assert.equal((await scene.until(auth.info())).isTlsRequired, true);
});
