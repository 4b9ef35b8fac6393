import { type Testbed, until } from "./testbed.ts";

/** An emulated machine for one member. */
export interface MemberHost {
  readonly address: string;
  /** The words before a command that runs there. */
  readonly commandPrefix: readonly string[];
  readonly dataFolder: string;
}

interface RealEtcdOptions {
  readonly name?: string;
  readonly size?: number;
  /** More flags for each member. With `--cert-file`, the client URLs are `https://`. */
  readonly flags?: string;
  /** What etcdctl needs to reach it, such as `--cacert`. */
  readonly clientFlags?: string;
  /** By default, the members run on loopback. */
  readonly hosts?: readonly MemberHost[];
}

/** Starts a real etcd, and returns its client URLs. Its members are the servers NAME1, NAME2, … */
export async function startRealEtcd(
  testbed: Testbed,
  { name = "etcd", size = 1, flags = "", clientFlags = "", hosts = [] }: RealEtcdOptions = {},
): Promise<string[]> {
  const scheme = flags.includes("--cert-file") ? "https" : "http";
  const members = Array.from({ length: size }, (_, at) => {
    const id = `${name}${at + 1}`;
    const host = hosts[at] ?? { address: "127.0.0.1", commandPrefix: [], dataFolder: `${id}.data` };
    const client = `${scheme}://${host.address}:${testbed.takePorts()}`;
    return { id, host, client, peer: `http://${host.address}:${testbed.takePorts()}` };
  });
  const cluster = members.map(({ id, peer }) => `${id}=${peer}`).join(",");
  for (const { id, host, client, peer } of members) {
    const args = [
      ...host.commandPrefix,
      `etcd --name ${id} --data-dir ${host.dataFolder} --initial-cluster ${cluster}`,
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
