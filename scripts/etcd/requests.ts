import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { EtcdClient, EtcdError } from "@quorate/wire/etcd";
import { SeededRandom } from "@quorate/wire/random";
import { report } from "../deploy/terminal.ts";
import { type RandomCall, RandomRequests } from "./random-requests.ts";
import { startRealEtcd } from "./real-etcd.ts";
import type { Part, Stage } from "./stage.ts";

const ROUNDS = 2;
const REQUESTS_PER_ROUND = 3000;
/** The fields that name the server, and the time that a lease has left. */
const OWN_FIELDS: ReadonlySet<string> = new Set(["clusterId", "memberId", "raftTerm", "ttl"]);

export const REQUESTS: Part = {
  name: "requests",
  what: "random requests for keys and leases get the same replies as from a real etcd",
  needs: ["etcd", "etcdctl"],
  install: "Debian: etcd-server etcd-client",
  prove,
};

async function prove(stage: Stage): Promise<void> {
  const seed = process.env["QUORATE_SEED"] ?? String(randomInt(2 ** 32));
  const random = new SeededRandom(seed);
  const requests = new RandomRequests(random);
  const [etcdUrl = ""] = await startRealEtcd(stage);
  const cluster = await stage.startQuorate();
  using real = new EtcdClient(etcdUrl);
  for (let round = 0; round < ROUNDS; round++) {
    const urls = (await cluster.leaderFirst()).slice(round);
    if (round > 0) await cluster.killLeader();
    const clients = urls.map((url) => new EtcdClient(url));
    let refused = 0;
    try {
      for (let count = 0; count < REQUESTS_PER_ROUND; count++) {
        const call = requests.next();
        const [theirs, ours] = await Promise.all([
          ask(real, call),
          ask(random.pick(clients), call),
        ]);
        if (ours.text !== theirs.text) {
          assert.fail(
            `QUORATE_SEED=${seed}: ${show(call)}\netcd:    ${theirs.text}\nQuorate: ${ours.text}`,
          );
        }
        if (theirs.revision === null) refused += 1;
        else requests.revision = theirs.revision;
      }
    } finally {
      for (const client of clients) client.close();
    }
    assert.ok(refused < REQUESTS_PER_ROUND / 2, `${refused} requests were refused`);
    const where = round === 0 ? "at all nodes" : "after the leader was killed";
    report("ok", `${REQUESTS_PER_ROUND} replies are equal ${where}, ${refused} of them errors`);
  }
}

/** `revision` is null for an error. */
async function ask(
  client: EtcdClient,
  [name, request]: RandomCall,
): Promise<{ text: string; revision: number | null }> {
  try {
    const response = await client.call(name, request);
    // etcd lists the keys of a lease in no order.
    const keys = "keys" in response ? { keys: response.keys.map(show).sort() } : {};
    return { text: show({ ...response, ...keys }), revision: response.header?.revision ?? 0 };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return { text: `error ${error.code}: ${error.message}`, revision: null };
  }
}

function show(message: unknown): string {
  // The clone has no `toJSON` methods.
  return JSON.stringify(structuredClone(message), (key, value: unknown) => {
    if (value instanceof Uint8Array) return Buffer.from(value).toString("latin1");
    return OWN_FIELDS.has(key) || value === null ? undefined : value;
  });
}
