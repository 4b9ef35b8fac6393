import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import * as etcd from "@quorate/wire/etcd";
import { report } from "../deploy/terminal.ts";
import { startRealEtcd } from "./real-etcd.ts";
import { type ProgramProof, type QuorateCluster, type Testbed, until } from "./testbed.ts";

/** More than the 1,000 keys of etcdctl's first page. */
const KEYS = 1_200;

export const MAKE_MIRROR: ProgramProof = {
  name: "mirror",
  description: "etcdctl make-mirror copies from etcd to Quorate and back, and keeps following",
  needs: ["etcd", "etcdctl"],
  install: "Debian: etcd-server etcd-client",
  prove: async (testbed) => {
    const cluster = await testbed.startQuorate();
    const etcdUrls = await startRealEtcd(testbed);
    // etcdctl exits if a write fails, and takes one destination, so that must be a node that survives.
    const { endpoints } = cluster;
    await proveMirror(testbed, cluster, { prefix: "in/", from: etcdUrls, to: endpoints });
    report(
      "ok",
      `from etcd to Quorate: ${KEYS} keys, then puts and deletes, through a killed leader`,
    );
    await proveMirror(testbed, cluster, {
      prefix: "out/",
      from: endpoints,
      to: etcdUrls,
    });
    report(
      "ok",
      `from Quorate to etcd: ${KEYS} keys, then puts and deletes, through a killed leader`,
    );
  },
};

interface Direction {
  readonly prefix: string;
  /** In each list, the last endpoint is never killed. */
  readonly from: readonly string[];
  readonly to: readonly string[];
}

async function proveMirror(
  { servers }: Testbed,
  cluster: QuorateCluster,
  { prefix, from, to }: Direction,
): Promise<void> {
  using source = new etcd.EtcdClient(from.at(-1) ?? "");
  using target = new etcd.EtcdClient(to.at(-1) ?? "");
  const keyOf = (number: number): Buffer => Buffer.from(`${prefix}${number}`);
  const range = { key: Buffer.from(prefix), rangeEnd: Buffer.from(prefix.replace("/", "0")) };
  const readAllKeys = async (client: etcd.EtcdClient): Promise<unknown[]> =>
    (await client.call("Range", range)).kvs.map(({ key, value }) => [key, value]);
  const untilEqual = (): Promise<void> =>
    until("the mirror has caught up", async () =>
      isDeepStrictEqual(await readAllKeys(source), await readAllKeys(target)),
    );
  for (let first = 0; first < KEYS; first += 100) {
    const success = Array.from({ length: 100 }, (_, at) => ({
      requestPut: { key: keyOf(first + at), value: Buffer.of(at, 0xff) },
    }));
    await source.call("Txn", { success });
  }
  const args = `--endpoints ${from.join(",")} make-mirror --prefix ${prefix} ${target.url}`;
  await servers.start("mirror", `etcdctl ${args}`);
  await untilEqual();
  let isKilled = false;
  const change = async (): Promise<void> => {
    for (let number = 0, left = 50; left > 0; number += 1, left -= isKilled ? 1 : 0) {
      const put = { key: keyOf(KEYS + (number % 100)), value: Buffer.from(String(number)) };
      const success = [{ requestPut: put }, { requestDeleteRange: { key: keyOf(number % 100) } }];
      await source.call("Txn", { success });
      // The mirror applies one change at a time, and must not be left far behind.
      if (number % 50 === 49) await untilEqual();
    }
  };
  await Promise.all([
    change(),
    cluster.killAsLeader(cluster.endpoints[0] ?? "").finally(() => (isKilled = true)),
  ]);
  await untilEqual();
  assert.equal((await readAllKeys(target)).length, KEYS);
  await servers.stop("mirror", "SIGTERM");
  await cluster.restart();
}
