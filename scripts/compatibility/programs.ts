/**
 * The source code of sample user programs. Each needs `library`, the client's exports, in its
 * scope.
 */

/** Defines `exercise(endpoints)`, which uses every kind of call and throws if one misbehaves. */
const EXERCISE = `
function same(actual, expected) {
  if (actual !== expected) throw new Error(actual + " is not " + expected);
}
async function exerciseRecipes(space) {
  await space.put("brief", "x", { ttlMs: 60000 });
  await space.json().put("count", 1);
  await space.transact(async (tx) => {
    tx.put("count", String((await tx.get("count")).found.json() + 1));
  });
  same((await space.json().get("count")).found.value, 2);
  same(await space.withLock("lock", () => space.tryLock("lock")), null);
  same(await space.semaphore("permits", 2).withPermit(() => "held"), "held");
  const mirror = await space.mirror({ prefix: "flags/" }, { json: true });
  await mirror.waitFor((await space.json().put("flags/on", true)).revision);
  same(mirror.get("flags/on"), true);
  await mirror.close();
  const registration = await space.register("web", "here", { ttlMs: 60000 });
  const discovery = await space.discover("web");
  same(discovery.instances[0].value, "here");
  await registration.deregister();
  for await (const instances of discovery) if (instances.length === 0) break;
  await discovery.close();
}
async function exercise(endpoints, security) {
  const { QuorateClient, RequestError, compare, op } = library;
  const key = "k" + Math.random();
  const client = new QuorateClient({ endpoints, timeoutMs: 60000, ...security });
  try {
    const { revision } = await client.put(key, "1");
    same((await client.get(key)).found.text(), "1");
    // Larger than one read from a socket.
    const large = Uint8Array.from({ length: 500000 }, (_, at) => at % 251);
    await client.put(key + "/large", large);
    const { value } = (await client.get(key + "/large")).found;
    same(value.length === large.length && value.every((byte, at) => byte === large[at]), true);
    await client.txn({ compare: [compare(key, "value", "=", "1")], success: [op.put(key, "2")] });
    for await (const { events } of client.watch(key, { startRevision: revision + 1 })) {
      same(events[0].kv.text(), "2");
      break;
    }
    await Promise.all(Array.from({ length: 200 }, (_, at) => client.put(key + "/n" + at, "x")));
    same((await client.list({ prefix: key + "/n" })).kvs.length, 200);
    await client.put(key + "/brief", "x", { lease: await client.grantLease(60000) });
    await (await client.lock(key + "/lock")).release();
    await exerciseRecipes(client.namespace(key + "/recipes/"));
    same((await client.get(key, { signal: AbortSignal.abort() }).catch((e) => e)).code, "canceled");
  } finally {
    await client.close();
  }
  same((await client.get(key).catch((error) => error)) instanceof RequestError, true);
}
`;

export function esmPrelude(from: string): string {
  return `import * as library from "${from}";${EXERCISE}`;
}

export function cjsPrelude(from: string): string {
  return `const library = require("${from}");${EXERCISE}`;
}

/** The end of a program that prints "ok". */
export function main(endpoint: string): string {
  return `exercise(["${endpoint}"]).then(() => console.log("ok"));`;
}

/**
 * Like {@link main}, once with each set of credentials in `accepted`. A client with the `foreign`
 * credentials must reject the node's certificate.
 */
export function secureMain(endpoint: string, accepted: readonly object[], foreign: object): string {
  return `(async () => {
  const endpoints = ["${endpoint}"];
  for (const security of ${JSON.stringify(accepted)}) await exercise(endpoints, security);
  const client = new library.QuorateClient({ endpoints, timeoutMs: 60000, ...${JSON.stringify(foreign)} });
  same((await client.get("k").catch((error) => error)).code, "untrustedNode");
  await client.close();
  console.log("ok");
})();`;
}

/**
 * Client tests for Jest or Vitest. `mocks` is the name of the runner's mocking global: `jest` or
 * `vi`.
 */
export function clientTests(endpoint: string, mocks: string): string {
  return `
afterEach(() => void ${mocks}.useRealTimers());
test("the client", () => exercise(["${endpoint}"]), 120000);
test("the client with fake timers", () => {
  ${mocks}.useFakeTimers();
  return exercise(["${endpoint}"]);
}, 120000);
`;
}

/** Like {@link clientTests}, for `startCluster` and `startNode`, which must also be in scope. */
export function clusterTests(mocks: string): string {
  return `
afterEach(() => void ${mocks}.useRealTimers());
test.each([false, true])("a cluster; fake timers: %s", async (isFaked) => {
  if (isFaked) ${mocks}.useFakeTimers();
  const application = () => ({ apply: (bytes) => bytes, save: () => new Uint8Array(1), load() {} });
  const cluster = await startCluster({ application });
  try {
    expect(cluster.client).toBeInstanceOf(library.QuorateClient);
    expect([...(await cluster.client.apply(Uint8Array.of(7)))]).toEqual([7]);
    await exercise(cluster.endpoints);
    const taken = startNode({ id: "a", members: { a: cluster.endpoints[0] }, dataDirectory: "data/" + Math.random(), bootstrap: true });
    await expect(taken).rejects.toMatchObject({ name: "ListenError" });
  } finally {
    await cluster.stop();
  }
}, 120000);
`;
}

/** A service that embeds a node, and prints "ok". */
export const EMBEDDING: string = `import { startCluster } from "quorate/node";
${esmPrelude("quorate/client")}
startCluster({ size: 1 }).then(async (cluster) => {
  await exercise(cluster.endpoints);
  await cluster.client.txn({ success: [library.op.put("a", "1")] });
  await cluster.stop();
  console.log("ok");
});
`;

/** A state machine in TypeScript, for `--app`. */
export const COUNTER: string = `import { defineStateMachine } from "quorate/client";
export default defineStateMachine({ total: 0 })
  .command("add", (value: unknown): number => Number(value), (state, amount) => (state.total += amount))
  .query("total", ({ total }) => total);
`;
