import assert from "node:assert/strict";
import { QuorateClient } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";
import { releasedLibrary, testWithRelease } from "@quorate/testkit/released-programs";
import * as today from "../../src/embedding/index.ts";
import {
  assertCounts,
  EmbeddedMembers,
  FREQUENT_SNAPSHOTS,
  type Member,
  LONG_TIMEOUT,
} from "../embedding/embedded-members.ts";
import { countIn, FATAL, FatalCounters } from "../embedding/lost-reply.ts";

const IDS = ["a", "b", "c"];
const SETTINGS = { ...FREQUENT_SNAPSHOTS, "hold-upgrades": true };

testWithRelease(
  "e4499008",
  "application commands are retried automatically only after a held upgrade is finished",
  async (t, programs) => {
    const released = (await import(programs.embeddingModule ?? "")) as typeof today;
    const members = await EmbeddedMembers.prepare(t, 3);
    const counters = new FatalCounters();
    const nodes = new Map<string, Member>();
    const options = { endpoints: Object.values(members.founders), ...LONG_TIMEOUT };
    const client = new QuorateClient(options);
    const oldClient = new (await releasedLibrary(programs)).QuorateClient(options);
    t.after(() => Promise.all([client.close(), oldClient.close()]));
    let count = 0;

    const run = async (id: string, { startNode }: typeof today): Promise<void> => {
      await nodes.get(id)?.stop();
      nodes.set(
        id,
        await members.start(id, { settings: SETTINGS, counter: counters.create() }, startNode),
      );
    };
    const check = async (): Promise<void> => {
      await assertCounts([...nodes.values()], count);
      for (const sender of [client, oldClient]) {
        await sender.leases();
        assert.equal(countIn(await sender.apply(new Uint8Array(3000))), ++count);
      }
      for (const node of nodes.values()) assert.equal(node.status().differsFrom, null);
    };
    const roll = async (release: typeof today): Promise<void> => {
      for (const id of IDS) {
        await run(id, release);
        await check();
      }
    };
    const loseReply = async (sender: QuorateClient, release: typeof today): Promise<unknown> => {
      counters.isArmed = true;
      const result = await sender.apply(FATAL).then(countIn, ({ outcome }) => outcome);
      await run(
        await Promise.race([...nodes].map(([id, { failed }]) => failed.then(() => id))),
        release,
      );
      count += 1;
      await check();
      return result;
    };

    await Promise.all(IDS.map((id) => run(id, released)));
    await check();
    assert.equal(await loseReply(client, released), "unknown");
    await roll(today);
    assert.equal(await loseReply(client, today), "unknown");
    await roll(released);
    await roll(today);
    await client.finishUpgrade();
    await until("format 12", () =>
      [...nodes.values()].every((node) => node.status().format === 12),
    );
    await check();
    const next = count + 1;
    assert.equal(await loseReply(client, today), next);
    assert.equal(await loseReply(oldClient, today), "unknown");
    await assert.rejects(run("a", released), /has format 12.*reads up to 9/u);
  },
);
