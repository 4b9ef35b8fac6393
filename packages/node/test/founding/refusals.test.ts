import assert from "node:assert/strict";
import { test } from "node:test";
import type { FoundRequest, WireMessage } from "@quorate/wire";
import { initCluster } from "@quorate/wire/founding";
import { ClusterSearch } from "../../src/founding/cluster-search.ts";
import { operate, type Operator, replyTo } from "../recovery/operator.ts";

const STATUS = { type: "Status", requestId: 1 } as const;

function reservation({ hosts }: Operator["site"]): FoundRequest {
  const founders = hosts.map(({ settings, volume }) => ({
    id: settings.name,
    incarnation: volume.record?.incarnation ?? "none",
  }));
  return { type: "Found", requestId: 1, step: "reserve", ballot: 1, founders };
}

test("an uninitialized node rejects a bootstrap request with the wrong members, data directory or restore step", () =>
  operate(3, async ({ site, target, host }) => {
    const reserve = reservation(site);
    const addresses = host(1).settings.initialCluster;
    const restore = {
      backupId: "a".repeat(64),
      sizeBytes: 1,
      revision: 1,
      replaces: [],
      addresses,
    };
    const others = reserve.founders.map(({ id }) => ({ id, incarnation: "other" }));
    const steps: readonly (readonly [WireMessage, RegExp])[] = [
      [{ ...reserve, founders: others }, /^conflict: n1 has another data directory/u],
      [{ ...reserve, founders: reserve.founders.slice(0, 2) }, /^conflict: n1 has other members/u],
      [{ type: "ReadCopy", requestId: 1, offset: 0 }, /^conflict: n1 has no data/u],
      [{ type: "ReadAccess", requestId: 1 }, /^noLeader: n1 is waiting for quorate init/u],
      [{ type: "FoundReply", requestId: 1 }, /^closed/u],
      [{ ...reserve, restore }, /^FoundReply/u],
      [{ ...reserve, ballot: 2 }, /^conflict: n1 is reserved for a restore/u],
      [
        { type: "Upload", requestId: 1, ballot: 2, offset: 0, bytes: Buffer.of(1) },
        /^conflict: n1 is not reserved/u,
      ],
      [{ ...reserve, restore, step: "create" }, /^conflict: n1 has not received the whole backup/u],
    ];
    const { address, volume } = host(1);
    for (const [message, reply] of steps) {
      assert.match(await replyTo(target, address, message), reply);
    }
    assert.deepEqual([volume.member, volume.record?.reservations.length], [null, 1]);
    assert.equal(
      await replyTo(target, address, { type: "Cancel", requestId: 1 }, STATUS),
      "StatusReply",
    );
    const foreign = { ...target, hello: { ...target.hello, clusterId: "other" } };
    await assert.rejects(replyTo(foreign, address, STATUS), /belongs to cluster \S+, not other/u);
  }));

test("a new node refuses to bootstrap if a newly mounted volume hides its data directory", () =>
  operate(3, async ({ site, target, host }) => {
    const [reserve, { address, volume }] = [reservation(site), host(1)];
    host(1).mount(host(3).swapDisk());
    assert.equal(await replyTo(target, address, reserve), "conflict: n1 is no longer waiting");
    assert.deepEqual(volume.record?.reservations, []);
  }));

test("an uninitialized node rejects a bootstrap request once it has seen that the cluster already exists", () =>
  operate(2, async ({ site, target, host, sleep }) => {
    await initCluster(target);
    host(1).swapDisk();
    await sleep(2000);
    host(1).start();
    await sleep(500);
    assert.match(
      await replyTo(target, host(1).address, reservation(site)),
      /^conflict: .*the cluster exists/u,
    );
  }));

test("cluster discovery: if the discovered leader crashes, a request to join reports 'connection refused'", () =>
  operate(1, async ({ target, host }) => {
    await initCluster(target);
    const search = new ClusterSearch(target, target.endpoints, "n2:7001");
    search.addAddress("not an address");
    const findings = await search.survey();
    assert.deepEqual(findings.failures, []);
    host(1).crash();
    const reply = await search.askToJoin(findings, {
      id: "n2.0a1b2c",
      mayReplace: true,
      staysLearner: false,
    });
    assert.match(JSON.stringify(reply), /connection refused/u);
  }));
