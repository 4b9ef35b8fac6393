import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply } from "@quorate/wire";
import { SessionPool, type Slot } from "../../src/api/etcd/sending/session-pool.ts";

function start() {
  let sessionId = 0;
  const pool = new SessionPool({ nowMs: () => 0 }, (reply) => {
    sessionId += 1;
    reply({ type: "SessionReply", requestId: 1, sessionId, ttlMs: 60_000 } as ClientReply);
  });
  const take = async (): Promise<Slot> =>
    pool.tryTakeSlot() ?? ((await pool.waitForSlot({ onEnd: () => () => undefined })) as Slot);
  return { pool, take, sessionCount: () => sessionId };
}

test("etcd's sessions: writes go on although a held write has stopped the window of many sessions", async () => {
  const { pool, take, sessionCount } = start();
  for (let held = 0; held < 40; held++) {
    await take();
    for (let n = 0; n < 63; n++) pool.releaseSlot(await take(), true);
  }
  assert.equal(sessionCount(), 40);
});

test("etcd's sessions: 1,024 writes are in flight at most, in sixteen sessions", async () => {
  const { pool, take, sessionCount } = start();
  const first = await take();
  for (let n = 1; n < 1024; n++) await take();
  assert.equal(pool.tryTakeSlot(), null);
  const waiting = take();
  pool.releaseSlot(first, true);
  await waiting;
  assert.equal(sessionCount(), 16);
});
