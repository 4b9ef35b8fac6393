import assert from "node:assert/strict";
import { once } from "node:events";
import { Etcd3, EtcdLockFailedError } from "etcd3";
import { report } from "../deploy/terminal.ts";
import { type ProgramProof, type Testbed, until } from "./testbed.ts";

/** In seconds. */
const TTL = 10;

export const NPM_ETCD3: ProgramProof = {
  name: "etcd3",
  description: "the npm client etcd3 keeps its locks, elections, leases, watches and transactions",
  needs: [],
  install: "",
  prove,
};

/** Adds 1 to the counter with a compare-and-swap, until `isDone`. Resolves with the successes. */
async function incrementUntil(client: Etcd3, isDone: () => boolean): Promise<number> {
  let successes = 0;
  for (let left = 20; left > 0; left -= isDone() ? 1 : 0) {
    const value = (await client.get("counter").number()) ?? 0;
    const { succeeded } = await client
      .if("counter", "Value", "==", String(value))
      .then(client.put("counter").value(value + 1))
      .commit();
    if (succeeded) successes += 1;
  }
  return successes;
}

async function prove(testbed: Testbed): Promise<void> {
  const cluster = await testbed.startQuorate();
  const hosts = await cluster.leaderFirst();
  using resources = new DisposableStack();
  const connect = (): Etcd3 => resources.adopt(new Etcd3({ hosts }), (one) => one.close());
  const [ours, rival] = [connect(), connect()];
  const errors: unknown[] = [];
  const recordError = (error: unknown): void => void errors.push(error);

  const lease = ours.lease(TTL).on("lost", recordError);
  await lease.put("alive").value("yes");
  const lock = await ours.lock("lock").ttl(TTL).acquire();
  const elected = ours.election("election", TTL).campaign("ours").on("error", recordError);
  await once(elected, "elected");
  const waiting = rival.election("election", TTL).campaign("rival").on("error", recordError);
  let hasRivalWon = false;
  waiting.once("elected", () => (hasRivalWon = true));
  const observer = (await rival.election("election").observe()).on("error", recordError);
  await ours.put("counter").value(0);
  const seen: number[] = [];
  const watcher = (await connect().watch().key("counter").create()).on("error", recordError);
  watcher.on("put", ({ value }) => seen.push(Number(value.toString())));

  let isKilled = false;
  const [one, other] = await Promise.all([
    incrementUntil(ours, () => isKilled),
    incrementUntil(rival, () => isKilled),
    cluster.killAsLeader(hosts[0] ?? "").finally(() => (isKilled = true)),
  ]);
  const total = (await ours.get("counter").number()) ?? 0;
  // A client retries a swap whose reply was lost when the leader died, and the retry then fails its
  // comparison.
  assert.ok(total >= one + other && total <= one + other + 2, `${one} + ${other} is not ${total}`);
  report("ok", `transactions: two clients count to ${total} while the leader is killed`);
  await until("the watch has seen the last value", () => seen.at(-1) === total);
  assert.deepEqual(
    seen,
    Array.from({ length: total }, (_, at) => at + 1),
  );
  report("ok", "a watch sees each value once, in order");

  await rival
    .lease(TTL + 2, { autoKeepAlive: false })
    .put("abandoned")
    .value("yes");
  await until(
    "a lease that nobody renews ends",
    async () => (await ours.get("abandoned")) === null,
  );
  assert.equal(await rival.get("alive").string(), "yes");
  await lease.revoke();
  assert.equal(await rival.get("alive").string(), null);
  report("ok", "a lease lives on for more than its TTL, and one that nobody renews ends");

  await assert.rejects(rival.lock("lock").acquire(), EtcdLockFailedError);
  await lock.release();
  assert.equal(await rival.lock("lock").do(() => "held"), "held");
  report("ok", "a lock stays with its holder until that releases it");

  assert.deepEqual([hasRivalWon, observer.leader()], [false, "ours"]);
  await elected.resign();
  await until("the rival is elected", () => hasRivalWon && observer.leader() === "rival");
  await Promise.all([observer.cancel(), watcher.cancel()]);
  await waiting.resign();
  assert.deepEqual(errors, []);
  report("ok", "an elected leader stays until it resigns, and an observer sees its successor");
}
