import { freePorts } from "@quorate/testkit/free-ports";
import { DaemonLinkFaults } from "./line-faults.ts";
import type { ChaosNetwork, ImpairedLinks, Impairment, Link, Plug } from "./network.ts";

const HOST = "127.0.0.1";

/** All nodes listen on free loopback ports, and apply link faults themselves. */
export class LoopbackNetwork implements ChaosNetwork {
  readonly mechanism = "fault requests to the daemons";
  readonly #why: string;
  readonly #daemonFaults = new DaemonLinkFaults();

  /** @param why there are no network namespaces. */
  constructor(why: string) {
    this.#why = why;
  }

  impossible(kind: Impairment["kind"]): string | null {
    return kind === "reset" ? this.#why : null;
  }

  async plug(id: string): Promise<Plug> {
    const [address = "", etcdAddress = ""] = (await freePorts(2)).map((port) => `${HOST}:${port}`);
    this.#daemonFaults.add(id, address);
    return { address, etcdAddress, commandPrefix: [] };
  }

  impair(links: readonly Link[], how: Impairment): Promise<ImpairedLinks> {
    return this.#daemonFaults.impair(links, how);
  }
}
