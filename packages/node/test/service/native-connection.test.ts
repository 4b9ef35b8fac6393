import assert from "node:assert/strict";
import { test } from "node:test";
import { listen } from "@quorate/wire/net";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { ReplyScheduler } from "../../src/api/shared/reply-scheduler.ts";
import { LeadershipWaits } from "../../src/service/leadership-waits.ts";
import { NativeClients } from "../../src/api/native/native-clients.ts";
import { MemoryBudget } from "../../src/budget/memory-budget.ts";
import { NativeConnection } from "../../src/api/native/native-connection.ts";
import type { ProposalOutcome } from "../../src/driver/driver-outcomes.ts";
import { silentLogger } from "../../src/reports/log.ts";
import { systemClock } from "../../src/server/system-clock.ts";
import { writableTestNode } from "../server/test-node.ts";
import { viewOf } from "../model/checkers/view-of.ts";
import { bytes, clientHello, RawClient } from "../server/raw-client.ts";

type Done = (outcome: ProposalOutcome<KvResult>) => void;

test("NativeConnection: stops reading requests while several large puts are still in flight", async (t) => {
  const view = (): ReturnType<typeof viewOf> => viewOf({ role: "leader", currentTerm: 1 });
  const proposed: Done[] = [];
  let [inFlight, mostInFlight] = [0, 0];
  const { router, service } = writableTestNode({
    clock: systemClock,
    view,
    driver: { propose: (_data, done) => void proposed.push(done) },
  });
  const handle = router.handle.bind(router);
  router.handle = (request, reply, context) => {
    inFlight += 1;
    mostInFlight = Math.max(mostInFlight, inFlight);
    const counted: typeof reply = (outcome) => {
      inFlight -= 1;
      reply(outcome);
    };
    handle(request, counted, context);
  };
  const budget = new MemoryBudget({ totalBytes: 2 ** 30, clock: systemClock });
  const listener = await listen({
    host: "127.0.0.1",
    port: 0,
    connectionsMax: 4,
    helloTimeoutMs: GENEROUS_MS,
    accept: () => clientHello({ from: "n1", role: "peer" }),
    onConnection: (connection) =>
      new NativeConnection({
        connection,
        service,
        log: silentLogger(),
        clock: systemClock,
        onLogin: () => assert.fail("nobody logs in"),
        scheduler: new ReplyScheduler(systemClock),
        clients: new NativeClients(budget, systemClock, 4),
        leadershipWaits: new LeadershipWaits(systemClock),
      }),
  });
  t.after(() => listener.close());
  // One at a time, so slowly that all would have been read.
  const storing = setInterval(() => {
    proposed.shift()?.({ kind: "notApplied", code: "proposalDropped", leaderId: null });
  }, 20);
  t.after(() => clearInterval(storing));

  const client = await RawClient.connect(`127.0.0.1:${listener.port}`);
  const value = new Uint8Array(1_000_000);
  for (let at = 0; at < 15; at += 1) client.send({ type: "Put", key: bytes("k"), value });
  await client.until(() => (client.replies.length === 15 ? true : undefined), 30_000);

  // 4 MiB, and what was read with them.
  assert.ok(mostInFlight >= 4 && mostInFlight <= 8, `${mostInFlight} at a time`);
  client.close();
});
