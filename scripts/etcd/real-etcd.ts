import { type Testbed, until } from "./testbed.ts";

interface RealEtcdOptions {
  readonly name?: string;
  readonly size?: number;
  /** More flags for each member. With `--cert-file`, the client URLs are `https://`. */
  readonly flags?: string;
  /** What etcdctl needs to reach it, such as `--cacert`. */
  readonly clientFlags?: string;
}

/** Starts a real etcd, and returns its client URLs. Its members are the servers NAME1, NAME2, … */
export async function startRealEtcd(
  testbed: Testbed,
  { name = "etcd", size = 1, flags = "", clientFlags = "" }: RealEtcdOptions = {},
): Promise<string[]> {
  const scheme = flags.includes("--cert-file") ? "https" : "http";
  const members = Array.from({ length: size }, (_, at) => ({
    id: `${name}${at + 1}`,
    client: `${scheme}://127.0.0.1:${testbed.takePorts()}`,
    peer: `http://127.0.0.1:${testbed.takePorts()}`,
  }));
  const cluster = members.map(({ id, peer }) => `${id}=${peer}`).join(",");
  for (const { id, client, peer } of members) {
    const args = [
      `etcd --name ${id} --data-dir ${id}.data --initial-cluster ${cluster}`,
      `--listen-client-urls ${client} --advertise-client-urls ${client}`,
      `--listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer} ${flags}`,
    ];
    await testbed.servers.start(id, args.join(" "));
  }
  const urls = members.map(({ client }) => client);
  const health = `etcdctl --endpoints ${urls.join(",")} ${clientFlags} endpoint health`;
  await until("etcd is healthy", async () => (await testbed.terminal.try(health)).code === 0);
  return urls;
}

/** The version of the etcd on the PATH, such as `3.5.30`. */
export async function etcdVersion({ terminal }: Testbed): Promise<string> {
  return /etcd Version: (\S+)/u.exec(await terminal.type("etcd --version"))?.[1] ?? "unknown";
}
