import assert from "node:assert/strict";
import { report } from "../deploy/terminal.ts";
import { ApiServer, CONFIG_MAPS } from "./api-server.ts";
import { proveCompaction } from "./kubernetes-compaction.ts";
import { type ProgramProof, type QuorateCluster, type Testbed, until } from "./testbed.ts";

/** The oldest version that the proof expects. */
const OLD_MINOR = 23;
/** From this version on, consistent lists come from the server's cache. */
const CACHED_LISTS_MINOR = 31;
/** From this version on, so do the later pages of a list. */
const CACHED_PAGES_MINOR = 34;
/** Kubernetes' limit for the data of a ConfigMap. With its metadata, the value is above 1 MiB. */
const MAP_MAX_BYTES = 1024 * 1024;

export const KUBERNETES: ProgramProof = {
  name: "kubernetes",
  description:
    "each version of Kubernetes' API server on the PATH writes, lists and watches, whichever node dies",
  needs: ["kube-apiserver", "openssl"],
  install: "conda-forge: kubernetes-server",
  prove: async (testbed) => {
    const programs = (await testbed.terminal.type("type -aP kube-apiserver")).trim().split("\n");
    const versions = new Set<number>();
    for (const program of programs) {
      const version = await testbed.terminal.type(`"${program}" --version`);
      const minor = Number(version.split(".")[1]);
      if (versions.has(minor)) continue;
      versions.add(minor);
      await prove(testbed, program, minor);
      await proveCompaction(testbed, program, minor >= CACHED_PAGES_MINOR);
    }
    if (versions.has(OLD_MINOR)) return;
    report("skipped", `the PATH has no kube-apiserver 1.${OLD_MINOR}, with etcd's client 3.5.0`);
  },
};

async function prove(testbed: Testbed, program: string, minor: number): Promise<void> {
  const cluster = await testbed.startQuorate(`kubernetes-${minor}`);
  const server = new ApiServer(testbed, cluster.endpoints, program);
  await server.start();
  assert.doesNotMatch(server.log(), /illegal resource version from storage/u);
  const { body } = await server.try("GET", "/version");
  const { gitVersion } = JSON.parse(body) as { gitVersion: string };
  report("ok", `Kubernetes ${gitVersion} starts on an empty store`);
  await proveFailovers(server, cluster);
  if (minor >= CACHED_LISTS_MINOR) await proveProgress(server);
  const before = (await server.request("GET", CONFIG_MAPS)).items;
  await server.start("--watch-cache=false");
  assert.deepEqual((await server.request("GET", CONFIG_MAPS)).items, before);
  report("ok", `killed and started again, it finds ${before?.length} ConfigMaps as they were`);
  await provePages(server, cluster);
  await testbed.servers.stop("kube-apiserver", "SIGKILL");
  await cluster.quorate("down");
}

/** Creates, changes and deletes ConfigMaps until `isOver`. Returns the events that this must cause. */
async function write(server: ApiServer, isOver: () => boolean): Promise<string[]> {
  const expected: string[] = [];
  const retryUntilApplied = async (
    method: string,
    path: string,
    body: object,
    duplicateStatus: number,
  ) => {
    let tries = 0;
    await until(`${method} ${path} succeeds`, async () => {
      // A write that was sent to the node that died may have taken effect.
      const { status } = await server.try(method, path, body);
      return status < 300 || (tries++ > 0 && status === duplicateStatus);
    });
  };
  for (let number = 0; !isOver(); number++) {
    const name = `map-${number}`;
    await retryUntilApplied("POST", CONFIG_MAPS, { metadata: { name }, data: { n: "1" } }, 409);
    await retryUntilApplied("PATCH", `${CONFIG_MAPS}/${name}`, { data: { n: "2" } }, 200);
    expected.push(`ADDED ${name} 1`, `MODIFIED ${name} 2`);
    if (number % 10 === 0) continue;
    await retryUntilApplied("DELETE", `${CONFIG_MAPS}/${name}`, {}, 404);
    expected.push(`DELETED ${name} 2`);
  }
  return expected;
}

async function proveFailovers(server: ApiServer, cluster: QuorateCluster): Promise<void> {
  await until(
    "the namespace exists",
    async () => (await server.try("GET", "/api/v1/namespaces/default")).status === 200,
  );
  const events = await server.watch(
    CONFIG_MAPS,
    (await server.request("GET", CONFIG_MAPS)).metadata.resourceVersion,
  );
  let isOver = false;
  // The server picks one node for each watch, so each has to die once.
  const killEach = async (): Promise<void> => {
    for (const id of ["n1", "n2", "n3"]) {
      await cluster.elect(id);
      await cluster.killLeader();
      const { length } = events;
      await until(`the watch goes on without ${id}`, () => events.length > length + 30);
      await cluster.restart();
    }
  };
  const [expected] = await Promise.all([
    write(server, () => isOver),
    killEach().finally(() => (isOver = true)),
  ]);
  await until("the watch has seen every change", () => events.length >= expected.length);
  assert.deepEqual(
    events.map(({ type, object }) => `${type} ${object.metadata.name} ${object.data?.["n"]}`),
    expected,
  );
  report(
    "ok",
    `one watch sees ${expected.length} changes once and in order, while each node is killed as the leader`,
  );
}

/** The cache of Secrets learns only from a progress request that it is not behind a ConfigMap's write. */
async function proveProgress(server: ApiServer): Promise<void> {
  const countConsistentReads = async (labels: string): Promise<number> => {
    const { body } = await server.try("GET", "/metrics");
    const lines = body
      .split("\n")
      .filter((line) => line.startsWith("apiserver_watch_cache_consistent_read_total{"))
      .filter((line) => line.includes('resource="secrets"') && line.includes(labels));
    return lines.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
  };
  const before = await countConsistentReads('fallback="false"');
  for (let round = 0; round < 10; round++) {
    const written = await server.request("PATCH", `${CONFIG_MAPS}/map-0`, {
      data: { n: `round ${round}` },
    });
    const listed = await server.request("GET", "/api/v1/namespaces/default/secrets");
    assert.ok(Number(listed.metadata.resourceVersion) >= Number(written.metadata.resourceVersion));
  }
  assert.ok(
    (await countConsistentReads('fallback="false"')) >= before + 10,
    "a list bypassed the cache",
  );
  report("ok", "10 consistent lists come from its cache, by progress requests");
}

async function provePages(server: ApiServer, cluster: QuorateCluster): Promise<void> {
  const rewrite = (round: number): Promise<unknown> =>
    server.request("PUT", `${CONFIG_MAPS}/map-0`, {
      metadata: { name: "map-0" },
      data: { n: String(round).padEnd(MAP_MAX_BYTES, "x") },
    });
  const { items: all = [] } = await server.request("GET", CONFIG_MAPS);
  const first = await server.request("GET", `${CONFIG_MAPS}?limit=1`);
  assert.equal(first.metadata.remainingItemCount, all.length - 1);
  // The list's revision must outlast 80 MiB of history.
  for (let round = 0; round < 80; round++) await rewrite(round);
  await cluster.killLeader();
  await cluster.restart();
  await until("the server writes again", async () => Boolean(await rewrite(80)));
  const token = encodeURIComponent(first.metadata.continue ?? "");
  const rest = await server.request("GET", `${CONFIG_MAPS}?limit=10000&continue=${token}`);
  assert.deepEqual([...(first.items ?? []), ...(rest.items ?? [])], all);
  report("ok", "a paged list outlasts 80 rewrites of the largest ConfigMap, and a killed leader");
}
