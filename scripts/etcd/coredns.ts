import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { EtcdClient } from "@quorate/wire/etcd";
import { report } from "../deploy/terminal.ts";
import { type ProgramProof, type Testbed, until } from "./testbed.ts";

/** Version 3.5.0 of etcd's Go client once stopped after 42 calls on a connection, and it has three. */
const LOOKUPS = 300;

export const COREDNS: ProgramProof = {
  name: "coredns",
  description: "CoreDNS answers from the current records, whichever node dies",
  needs: ["coredns"],
  install: "conda-forge: coredns",
  prove,
};

async function prove(testbed: Testbed): Promise<void> {
  const { terminal, servers } = testbed;
  const [version] = (await terminal.type("coredns -version")).split("\n");
  const cluster = await testbed.startQuorate();
  const port = testbed.takePorts();
  const plugin = `etcd {\n endpoint ${cluster.endpoints.join(" ")}\n }`;
  const zone = `proof.test:${port} {\n bind 127.0.0.1\n errors\n ${plugin}\n}\n`;
  writeFileSync(join(terminal.folder, "Corefile"), zone);
  await servers.start("coredns", "coredns -conf Corefile");
  const resolve = (name: string): Promise<string[]> => {
    // A new resolver has no cache.
    const resolver = new Resolver({ timeout: 10_000, tries: 1 });
    resolver.setServers([`127.0.0.1:${port}`]);
    return resolver.resolve4(`${name}.proof.test`);
  };
  const lookupsDuringKills = { all: 0, failed: 0 };
  const recordKey = (name: string): Buffer => Buffer.from(`/skydns/test/proof/${name}`);

  /** Changes a record before each look-up, which must then have the new address. */
  const checkRecordUpdates = async (round: number): Promise<void> => {
    using client = new EtcdClient((await cluster.leaderFirst())[0] ?? "");
    await until("CoreDNS answers", async () => (await resolve("kept")).length > 0);
    for (let at = 0; at < LOOKUPS; at++) {
      const host = `10.${round}.${at >> 8}.${at & 255}`;
      await client.call("Put", {
        key: recordKey("web"),
        value: Buffer.from(JSON.stringify({ host })),
      });
      assert.deepEqual(await resolve("web"), [host]);
    }
    await client.call("DeleteRange", { key: recordKey("web") });
    await assert.rejects(resolve("web"), { code: "ENOTFOUND" });
    assert.deepEqual(await resolve("kept"), ["10.9.9.9"]);
  };

  /** A look-up that is in flight at the node that dies may fail, but none may be answered wrongly. */
  const lookUpDuring = async (kill: Promise<void>): Promise<void> => {
    const state = { isOver: false };
    const lookUp = async (): Promise<void> => {
      while (!state.isOver) {
        const answer = await resolve("kept").catch((error: NodeJS.ErrnoException) => error.code);
        if (answer === "ESERVFAIL" || answer === "ETIMEOUT") lookupsDuringKills.failed += 1;
        else assert.deepEqual(answer, ["10.9.9.9"]);
        lookupsDuringKills.all += 1;
      }
    };
    await Promise.all([lookUp(), kill.finally(() => (state.isOver = true))]);
  };

  await cluster.quorate(`put /skydns/test/proof/kept '{"host":"10.9.9.9"}'`);
  await checkRecordUpdates(0);
  report("ok", `${version} answers ${LOOKUPS} look-ups, each with the address just written`);
  for (const round of [1, 2, 3]) {
    await cluster.elect(`n${round}`);
    await lookUpDuring(cluster.killLeader());
    await checkRecordUpdates(round);
    await cluster.restart();
  }
  report("ok", `and ${LOOKUPS} more after each of the three nodes was killed as the leader`);
  report(
    "ok",
    `of ${lookupsDuringKills.all} look-ups during the kills, ${lookupsDuringKills.failed} fail and none is wrong`,
  );
}
