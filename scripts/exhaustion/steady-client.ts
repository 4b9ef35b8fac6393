import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { QuorateClient } from "@quorate/client/lib";
import { EtcdClient } from "@quorate/wire/etcd";
import type { TlsMaterial } from "@quorate/wire/net";
import { DATA, LARGE_KEY, type NodeAddresses } from "./greedy-plan.ts";

const TIMEOUT_MS = 10_000;
const PAUSE_MS = 100;

interface SteadyOptions {
  readonly nodes: readonly NodeAddresses[];
  /** Paths of the user's credentials, and of the cluster key. */
  readonly credentials: string;
  readonly clusterKey: string;
  readonly tls: TlsMaterial;
  readonly durationMs: number;
}

export interface SteadyResult {
  readonly requests: number;
  readonly slowestMs: number;
  readonly failures: readonly string[];
}

/** A well-behaved application on both APIs, and an administrator who keeps connecting anew. */
export async function runSteadyClient(options: SteadyOptions): Promise<SteadyResult> {
  const { nodes, credentials, clusterKey, tls, durationMs } = options;
  const endpoints = nodes.map(({ native }) => native);
  const endMs = performance.now() + durationMs;
  const result = { requests: 0, slowestMs: 0, failures: [] as string[] };
  const repeat = async (name: string, pauseMs: number, step: () => Promise<unknown>) => {
    while (performance.now() < endMs) {
      const startMs = performance.now();
      await Promise.race([step(), timeOut()]).catch((error: unknown) =>
        result.failures.push(`${name}: ${String(error)}`),
      );
      result.requests += 1;
      result.slowestMs = Math.max(result.slowestMs, performance.now() - startMs);
      await sleep(pauseMs);
    }
  };
  await using client = new QuorateClient({ endpoints, credentials, timeoutMs: TIMEOUT_MS });
  const onEtcd = nodes.map(async ({ etcd }, at) => {
    using etcdClient = new EtcdClient(etcd, { tls });
    const [key, callOptions] = [Buffer.from(`app/etcd/${at}`), { timeoutMs: TIMEOUT_MS }];
    const { id } = await etcdClient.call("LeaseGrant", { ttl: 10 }, callOptions);
    const [renewals, watch] = [etcdClient.stream("LeaseKeepAlive"), etcdClient.stream("Watch")];
    watch.send({ createRequest: { key } });
    await watch.next();
    await Promise.all([
      repeat(`etcd put and watch at ${etcd}`, PAUSE_MS, async () => {
        await etcdClient.call("Put", { key, value: key, lease: id }, callOptions);
        await etcdClient.call("DeleteRange", { key }, callOptions);
        for (let events = 0; events < 2;) {
          const response = await watch.next();
          assert.ok(response !== null && !response.canceled, "the watch has ended");
          events += response.events.length;
        }
      }),
      repeat(`etcd get of 1 MB at ${etcd}`, 10 * PAUSE_MS, async () => {
        assert.equal((await etcdClient.call("Range", { key: LARGE_KEY }, callOptions)).count, 1);
      }),
      repeat(`etcd list of all keys at ${etcd}`, 100 * PAUSE_MS, async () => {
        const { kvs, count } = await etcdClient.call("Range", DATA, { timeoutMs: 2 * TIMEOUT_MS });
        assert.ok(count > 100_000 && kvs.length === count);
      }),
      repeat(`etcd keep-alive at ${etcd}`, 10 * PAUSE_MS, async () => {
        renewals.send({ id });
        assert.equal((await renewals.next())?.ttl, 10);
      }),
    ]);
  });
  await Promise.all([
    ...onEtcd,
    repeat("put and get", PAUSE_MS, async () => {
      const value = String(result.requests);
      await client.put("app/native", value);
      assert.equal((await client.get("app/native")).found?.text(), value);
    }),
    repeat("get of 1 MB", 10 * PAUSE_MS, () => client.get(LARGE_KEY)),
    repeat("lock", 10 * PAUSE_MS, () => client.withLock("app/lock", () => sleep(PAUSE_MS))),
    ...endpoints.map((endpoint) =>
      repeat(`a new connection of the admin to ${endpoint}`, 20 * PAUSE_MS, async () => {
        const admin = { endpoints: [endpoint], credentials: clusterKey, timeoutMs: TIMEOUT_MS };
        await using fresh = new QuorateClient(admin);
        await fresh.status(endpoint);
      }),
    ),
  ]);
  return result;
}

/** A stream has no deadline for one response. */
async function timeOut(): Promise<never> {
  await sleep(3 * TIMEOUT_MS, null, { ref: false });
  throw new Error("no reply");
}
