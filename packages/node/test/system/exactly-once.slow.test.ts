import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { PutReply } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { eventually } from "@quorate/testkit/eventually";
import { Daemons } from "@quorate/testkit/daemons";
import { scaled } from "@quorate/testkit/scale";
import { DirectSender } from "./twice-sender.ts";

const INCREMENTS = scaled(80, 10_000);
const KILLS = scaled(2, 50);
const KEY = Buffer.from("counter");
const TIMEOUT_MS = 30_000;

/** Sends one numbered write to random nodes until one of them answers that it took effect. */
async function put(
  sender: DirectSender,
  cluster: Daemons,
  write: { readonly sessionId: number; readonly serial: number },
): Promise<PutReply> {
  const { sessionId, serial } = write;
  const session = { sessionId, serial, ackedBelow: serial };
  const value = Buffer.from(String(serial));
  let hint: string | null = null;
  return eventually(
    `write ${serial} to be answered`,
    async () => {
      const all = cluster.endpoints;
      const address: string = hint ?? all[Math.floor(Math.random() * all.length)] ?? "";
      const request = { type: "Put", key: KEY, value, ifRevision: null, session } as const;
      const reply = await sender.ask(address, request);
      hint = reply?.type === "ErrorReply" ? reply.leaderAddress : null;
      if (reply?.type === "ErrorReply") assert.notEqual(reply.code, "sessionExpired");
      return reply?.type === "PutReply" ? reply : null;
    },
    TIMEOUT_MS,
  );
}

async function openSession(sender: DirectSender, cluster: Daemons): Promise<number> {
  return eventually("a session", async () => {
    const { address } = await cluster.waitForLeader();
    const reply = await sender.ask(address, { type: "OpenSession" });
    return reply?.type === "SessionReply" ? reply.sessionId : null;
  });
}

// Rules: 50, S8f
test(`exactly once: ${INCREMENTS} writes, each sent twice, are applied once despite ${KILLS} leader kills`, async (t) => {
  const flags = ["--snapshot-log-bytes", "65536", "--trailing-entries", "100"];
  const cluster = await Daemons.start(t, { size: 3, flags });
  const sender = new DirectSender();
  t.after(() => sender.close());
  const sessionId = await openSession(sender, cluster);
  let written = 0;
  let kills = 0;
  let differing = 0;

  const killing = (async (): Promise<void> => {
    for (; kills < KILLS; kills += 1) {
      const next = Math.floor(((kills + 1) * INCREMENTS) / (KILLS + 1));
      await eventually("more increments", () => (written >= next ? true : null), 120_000);
      const leader = await cluster.waitForLeader();
      await leader.terminate();
      leader.launch();
    }
  })();
  for (let serial = 1; serial <= INCREMENTS; serial += 1) {
    const write = { sessionId, serial };
    // Both at once: the second may arrive first, and at another leader.
    const [first, second] = await Promise.all([
      put(sender, cluster, write),
      put(sender, cluster, write),
    ]);
    const { requestId } = first;
    if (!isDeepStrictEqual(first, { ...second, requestId })) differing += 1;
    written = serial;
  }
  await killing;
  const client = new QuorateClient({ endpoints: cluster.endpoints });
  t.after(() => client.close());
  const { found } = await client.get(KEY);
  assert.equal(found?.version, INCREMENTS, "the key was not written exactly once a request");
  assert.equal(differing, 0, "a repeat was answered differently");
  const snapshots = (await cluster.waitForConvergence()).map(({ snapshotIndex }) => snapshotIndex);
  t.diagnostic(
    `version ${found.version} after ${2 * INCREMENTS} requests or more and ${kills} kills; ` +
      `snapshots at ${snapshots.join(", ")}`,
  );
});

test("exactly once: writes by 600 concurrent callers of one client are applied once despite leader kills", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const client = new QuorateClient({ endpoints: cluster.endpoints, timeoutMs: 120_000 });
  t.after(() => client.close());
  const stop = new AbortController();
  let written = 0;
  const writing = Promise.all(
    Array.from({ length: 600 }, async () => {
      while (!stop.signal.aborted) {
        await client.put(KEY, "v");
        written += 1;
      }
    }),
  );

  try {
    for (let kills = 0; kills < KILLS; kills += 1) {
      const next = written + 3000;
      await eventually("more writes", () => (written >= next ? true : null), 120_000);
      const leader = await cluster.waitForLeader();
      await leader.terminate();
      leader.launch();
    }
  } finally {
    stop.abort();
    await writing;
  }

  assert.equal((await client.get(KEY)).found?.version, written);
  const sessions = (await cluster.waitForConvergence()).map((status) => status.sessions);
  assert.ok(Math.min(...sessions) >= 6, `${sessions.join(", ")} sessions`);
});
