import { freePorts } from "@quorate/testkit/free-ports";
import { DaemonLinkFaults } from "./daemon-link-faults.ts";
import type {
  ChaosNetwork,
  ImpairedLinks,
  Impairment,
  Link,
  NetworkAttachment,
} from "./network.ts";

const HOST = "127.0.0.1";

/** All nodes listen on free loopback ports, and apply link faults themselves. */
export class LoopbackNetwork implements ChaosNetwork {
  readonly mechanism = "fault requests to the daemons";
  readonly #noNamespacesReason: string;
  readonly #daemonFaults = new DaemonLinkFaults();

  /** @param noNamespacesReason why network namespaces are unavailable. */
  constructor(noNamespacesReason: string) {
    this.#noNamespacesReason = noNamespacesReason;
  }

  impossible(kind: Impairment["kind"]): string | null {
    return kind === "reset" ? this.#noNamespacesReason : null;
  }

  async attach(id: string): Promise<NetworkAttachment> {
    const [address = "", etcdAddress = ""] = (await freePorts(2)).map((port) => `${HOST}:${port}`);
    this.#daemonFaults.add(id, address);
    return { address, etcdAddress, commandPrefix: [] };
  }

  impair(links: readonly Link[], impairment: Impairment): Promise<ImpairedLinks> {
    return this.#daemonFaults.impair(links, impairment);
  }
}
