import { DaemonLinkFaults } from "./daemon-link-faults.ts";
import type {
  ChaosNetwork,
  ImpairedLinks,
  Impairment,
  Link,
  NetworkAttachment,
} from "./network.ts";
import { mustRun, runCommand } from "./run-command.ts";

type FirewallRule = Exclude<Impairment, { readonly kind: "delay" }>;

const BRIDGE = "quorate";
const SUBNET = "10.77.0";
const PORT = 7001;
const ETCD_PORT = 2379;
const HOST_PART_MAX = 253;

/**
 * Gives each node a network namespace on one bridge, and cuts links with firewall rules at the
 * receiver. Use it only inside the namespaces of isolation.ts, which clean it up.
 */
export class NamespaceNetwork implements ChaosNetwork {
  readonly mechanism = "network namespaces and iptables";
  readonly #hosts = new Map<string, string>();
  /** For delays: the firewall cannot add them, and few kernels have netem. */
  readonly #daemonFaults = new DaemonLinkFaults();
  readonly #subnet: string;
  #chains = 0;
  #attachedCount = 0;

  private constructor(subnet: string) {
    this.#subnet = subnet;
  }

  /** Makes the bridge, with this process on it. */
  static async create(subnet: string = SUBNET): Promise<NamespaceNetwork> {
    await mustRun("ip", ["link", "add", BRIDGE, "type", "bridge"]);
    await mustRun("ip", ["addr", "add", `${subnet}.254/24`, "dev", BRIDGE]);
    await mustRun("ip", ["link", "set", BRIDGE, "up"]);
    return new NamespaceNetwork(subnet);
  }

  /**
   * Why this network cannot be created, or null. This really creates interfaces and firewall rules,
   * so call it in a disposable namespace.
   */
  static async impossible(): Promise<string | null> {
    const trials = [
      ["ip", "link", "add", "qtry", "type", "bridge"],
      ["ip", "netns", "add", "qtry"],
      ["ip", "link", "add", "qtry0", "type", "veth", "peer", "name", "eth0", "netns", "qtry"],
      ["iptables", "-w", "-A", "INPUT", "-s", `${SUBNET}.1`, "-j", "DROP"],
      ["iptables", "-w", "-F", "INPUT"],
      ["ip", "netns", "del", "qtry"],
      ["ip", "link", "del", "qtry"],
    ] as const;
    for (const [program, ...args] of trials) {
      const { code, output } = await runCommand(program, args);
      if (code === 0) continue;
      return `${program} ${args.slice(0, 2).join(" ")}: ${output.split("\n")[0] ?? "failed"}`;
    }
    return null;
  }

  impossible(): null {
    return null;
  }

  async attach(id: string): Promise<NetworkAttachment> {
    this.#attachedCount += 1;
    const number = this.#attachedCount;
    if (number > HOST_PART_MAX) throw new Error("the subnet has no address left");
    const host = `${this.#subnet}.${number}`;
    const hostInterface = `q${number}`;
    await mustRun("ip", ["netns", "add", id]);
    await mustRun(
      "ip",
      `link add ${hostInterface} type veth peer name eth0 netns ${id}`.split(" "),
    );
    await mustRun("ip", ["link", "set", hostInterface, "master", BRIDGE, "up"]);
    await mustRun("ip", ["-n", id, "addr", "add", `${host}/24`, "dev", "eth0"]);
    await mustRun("ip", ["-n", id, "link", "set", "eth0", "up"]);
    await mustRun("ip", ["-n", id, "link", "set", "lo", "up"]);
    this.#hosts.set(id, host);
    this.#daemonFaults.add(id, `${host}:${PORT}`);
    return {
      address: `${host}:${PORT}`,
      etcdAddress: `${host}:${ETCD_PORT}`,
      commandPrefix: ["nsenter", netnsFlag(id)],
    };
  }

  /** Each impairment has its own chain at each receiver, so that they can overlap. */
  async impair(links: readonly Link[], impairment: Impairment): Promise<ImpairedLinks> {
    if (impairment.kind === "delay") return await this.#daemonFaults.impair(links, impairment);
    this.#chains += 1;
    const chain = `CHAOS${this.#chains}`;
    const receivers = [...new Set(links.map(({ to }) => to))];
    await Promise.all(
      receivers.map((receiver) => {
        const senders = links.filter(({ to }) => to === receiver).map((link) => link.from);
        const rules = senders.flatMap((sender) => this.#rules(chain, sender, impairment));
        return applyRules(receiver, [`:${chain} - [0:0]`, ...rules, `-I INPUT -j ${chain}`]);
      }),
    );
    return {
      heal: async () => {
        const counts = await Promise.all(
          receivers.map((receiver) => countMatchedPackets(receiver, chain)),
        );
        const remove = [`-D INPUT -j ${chain}`, `-F ${chain}`, `-X ${chain}`];
        await Promise.all(receivers.map((receiver) => applyRules(receiver, remove)));
        const packets = counts.reduce((sum, count) => sum + count, 0);
        const verb = { drop: "dropped", reset: "answered by a reset", loss: "lost" }[
          impairment.kind
        ];
        return packets === 0 ? null : `${packets} packets ${verb}`;
      },
    };
  }

  #rules(chain: string, sender: string, impairment: FirewallRule): string[] {
    const host = this.#hosts.get(sender);
    if (host === undefined) throw new Error(`${sender} is not on the network`);
    const from = `-A ${chain} -s ${host}`;
    switch (impairment.kind) {
      case "drop":
        return [`${from} -j DROP`];
      case "reset":
        return [`${from} -p tcp -j REJECT --reject-with tcp-reset`];
      case "loss": {
        const probability = (impairment.percent / 100).toFixed(3);
        return [`${from} -m statistic --mode random --probability ${probability} -j DROP`];
      }
    }
  }
}

/** `nsenter`'s argument for the network of a node. */
function netnsFlag(id: string): string {
  return `--net=/run/netns/${id}`;
}

async function applyRules(id: string, lines: readonly string[]): Promise<void> {
  const input = ["*filter", ...lines, "COMMIT", ""].join("\n");
  await mustRun("nsenter", [netnsFlag(id), "iptables-restore", "--noflush", "--wait"], { input });
}

async function countMatchedPackets(id: string, chain: string): Promise<number> {
  const args = [netnsFlag(id), "iptables", "-w", "-nvxL", chain];
  const listing = await mustRun("nsenter", args);
  return listing
    .split("\n")
    .slice(2)
    .reduce((sum, line) => sum + Number(line.trim().split(/\s+/u)[0] ?? 0), 0);
}
