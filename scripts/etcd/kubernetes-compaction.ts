import assert from "node:assert/strict";
import { EtcdClient, EtcdError } from "@quorate/wire/etcd";
import { report } from "../deploy/terminal.ts";
import { ApiServer, type KubeObject, CONFIG_MAPS } from "./api-server.ts";
import { type Testbed, until } from "./testbed.ts";

/**
 * Kubernetes knows only of its own compactions. In this test, Quorate's automatic compactions
 * always come first.
 */
export async function proveCompaction(
  testbed: Testbed,
  program: string,
  hasCachedPages: boolean,
): Promise<void> {
  const port = testbed.takePorts(2);
  const address = `127.0.0.1:${port + 1}`;
  await testbed.servers.start(
    "quorated",
    `quorated --name n1 --data-dir short-${port} --cluster-id short --bootstrap \
      --initial-cluster n1=127.0.0.1:${port} --etcd-listen ${address} \
      --history-ms 1000 --history-revisions 10`,
  );
  using client = new EtcdClient(`http://${address}`);
  const server = new ApiServer(testbed, [`http://${address}`], program);
  await server.start("--etcd-compaction-interval 20s");
  const logStart = server.log().length;
  for (const map of ["a", "b", "c"]) {
    await until(`${map} is created`, async () =>
      Boolean(await server.request("POST", CONFIG_MAPS, { metadata: { name: map } })),
    );
  }
  const { items: all = [] } = await server.request("GET", CONFIG_MAPS);
  const first = await server.request("GET", `${CONFIG_MAPS}?limit=1`);
  const { resourceVersion, continue: token = "" } = first.metadata;
  const events = await server.watch(CONFIG_MAPS, resourceVersion);
  let changes = 0;
  const changeUntil = (what: string, check: () => Promise<boolean>): Promise<void> =>
    until(what, async () => {
      await server.request("PATCH", `${CONFIG_MAPS}/b`, { data: { n: String(changes) } });
      changes += 1;
      return await check();
    });
  const key = Buffer.from("compact_rev_key");
  await changeUntil("the list's revision is compacted", () =>
    client.call("Range", { key, revision: Number(resourceVersion) }).then(
      () => false,
      (error: unknown) => error instanceof EtcdError && error.message.endsWith("compacted"),
    ),
  );
  // The API server serves the page from its cache, or else replies 410 Gone, as after its own
  // compaction.
  const rest = await server.try(
    "GET",
    `${CONFIG_MAPS}?limit=9&continue=${encodeURIComponent(token)}`,
  );
  if (hasCachedPages || rest.status !== 410) {
    assert.equal(rest.status, 200, rest.body);
    assert.deepEqual((JSON.parse(rest.body) as KubeObject).items, all.slice(1));
  }
  report("ok", `a list whose revision is compacted ${rest.status === 410 ? "expires" : "goes on"}`);

  const compactionCount = async (): Promise<number> =>
    (await client.call("Range", { key })).kvs[0]?.version ?? 0;
  const before = await compactionCount();
  await changeUntil(
    "its compactor has run twice",
    async () => (await compactionCount()) > before + 2,
  );
  await until("the watch has seen every change", () => events.length >= changes);
  assert.deepEqual(
    events.map(({ object }) => Number(object.data?.["n"])),
    Array.from({ length: changes }, (_, at) => at),
  );
  assert.doesNotMatch(server.log().slice(logStart), /compact failed/u);
  report("ok", "its own compactions succeed behind the cluster's, and a watch misses nothing");
  await testbed.servers.stop("kube-apiserver", "SIGKILL");
}
