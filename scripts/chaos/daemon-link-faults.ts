import type { LinkFault, NodeStatus } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import type { ImpairedLinks, Impairment, Link } from "./network.ts";

interface Rule extends Link {
  readonly dropRate: number;
  readonly delayMs: number;
}

/** A restarted node has forgotten its faults, so they are sent again at this interval. */
const RESEND_INTERVAL_MS = 400;
const TTL_MS = 20_000;
const TIMEOUT_MS = 1000;

/** Link faults that the receiving daemon applies itself, which needs no privileges. */
export class DaemonLinkFaults {
  readonly #addresses = new Map<string, string>();
  readonly #active = new Set<readonly Rule[]>();
  #client: QuorateClient | null = null;
  #timer: NodeJS.Timeout | null = null;

  /** Registers a node's address. */
  add(id: string, address: string): void {
    this.#addresses.set(id, address);
  }

  async impair(links: readonly Link[], impairment: Impairment): Promise<ImpairedLinks> {
    const rules = links.map((link) => ({ ...link, ...toDropAndDelay(impairment) }));
    this.#active.add(rules);
    this.#timer ??= setInterval(
      () => void this.#send(receiversOf([...this.#active].flat())),
      RESEND_INTERVAL_MS,
    );
    await this.#send(receiversOf(rules));
    return {
      heal: async () => {
        const effect = await this.#describeEffect(links, impairment);
        this.#active.delete(rules);
        await this.#send(receiversOf(rules));
        if (this.#active.size === 0) await this.#stop();
        return effect;
      },
    };
  }

  async #stop(): Promise<void> {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    await this.#client?.close();
    this.#client = null;
  }

  /** Sends these nodes all their rules. A node that is down gets them with a later resend. */
  async #send(ids: readonly string[]): Promise<void> {
    const rules = [...this.#active].flat();
    const sent = ids.map(async (id) => {
      const nodeFaults = rules.filter(({ to }) => to === id).map(toLinkFault);
      const endpoint = this.#addresses.get(id) ?? "";
      await this.#getClient().setFaults(endpoint, mergeByPeer(nodeFaults), TTL_MS, {
        timeoutMs: TIMEOUT_MS,
      });
    });
    await Promise.allSettled(sent);
  }

  /** Describes the effect that the nodes report for these links. */
  async #describeEffect(links: readonly Link[], impairment: Impairment): Promise<string | null> {
    const ids = [...new Set(links.flatMap(({ from, to }) => [from, to]))];
    const requests = ids.map((id) =>
      this.#getClient().status(this.#addresses.get(id) ?? "", { timeoutMs: TIMEOUT_MS }),
    );
    const statuses = (await Promise.allSettled(requests)).flatMap((answer) =>
      answer.status === "fulfilled" ? [answer.value] : [],
    );
    const inForce = links.filter((link) => isInForce(link, statuses)).length;
    if (inForce === 0) return null;
    const summary = `${inForce} of ${links.length} links, as the nodes report`;
    if (impairment.kind !== "drop") return summary;
    return `${summary}; ${links.filter((link) => isDown(link, statuses)).length} found down`;
  }

  #getClient(): QuorateClient {
    this.#client ??= new QuorateClient({
      endpoints: [...this.#addresses.values()],
      clientName: "chaos-links",
      sessions: false,
    });
    return this.#client;
  }
}

/** Whether the receiver reports a rule for the link. */
function isInForce({ from, to }: Link, statuses: readonly NodeStatus[]): boolean {
  const receiver = statuses.find(({ nodeId }) => nodeId === to);
  return receiver?.faults.some(({ peer }) => peer === from) ?? false;
}

/** Whether the sender reports that it has no connection. */
function isDown({ from, to }: Link, statuses: readonly NodeStatus[]): boolean {
  const sender = statuses.find(({ nodeId }) => nodeId === from);
  return sender?.peers.some(({ id, connected }) => id === to && !connected) ?? false;
}

function toDropAndDelay(impairment: Impairment): Pick<LinkFault, "dropRate" | "delayMs"> {
  switch (impairment.kind) {
    case "drop":
    case "reset":
      return { dropRate: 1, delayMs: 0 };
    case "loss":
      return { dropRate: impairment.percent / 100, delayMs: 0 };
    case "delay":
      return { dropRate: 0, delayMs: impairment.ms };
  }
}

function toLinkFault({ from, dropRate, delayMs }: Rule): LinkFault {
  return { peer: from, direction: "from", dropRate, delayMs };
}

/** Merges overlapping faults into one rule per peer, with the highest loss and delay. */
function mergeByPeer(faults: readonly LinkFault[]): LinkFault[] {
  const byPeer = new Map<string, LinkFault>();
  for (const fault of faults) {
    const { dropRate = 0, delayMs = 0 } = byPeer.get(fault.peer) ?? {};
    byPeer.set(fault.peer, {
      ...fault,
      dropRate: Math.max(dropRate, fault.dropRate),
      delayMs: Math.max(delayMs, fault.delayMs),
    });
  }
  return [...byPeer.values()];
}

function receiversOf(links: readonly Link[]): string[] {
  return [...new Set(links.map(({ to }) => to))];
}
