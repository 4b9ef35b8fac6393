import type { ClusterId, Hello, NodeId } from "@quorate/wire";
import { PROTOCOL_VERSION, SOFTWARE_VERSION } from "@quorate/wire";
import type { ConnectionErrorKind, NetworkStack } from "@quorate/wire/net";
import { ConnectionError, dial } from "@quorate/wire/net";

/**
 * What was found at an address. Only `somebodyElse` is proof that the node that was meant cannot be
 * reached there; `noAnswer` may be different in a moment.
 */
export type ProbeAnswer =
  | { readonly kind: "answered"; readonly hello: Hello }
  | {
      readonly kind: "somebodyElse";
      /** Null: what listens there is no node of Quorate, or of another version. */
      readonly hello: Hello | null;
      /** For people, as the end of a sentence that names the address: "… is n3, not n2". */
      readonly reason: string;
    }
  /** The right one answers, and cannot be a member. `reason` says what to do, too. */
  | { readonly kind: "unfit"; readonly reason: string }
  | {
      readonly kind: "noAnswer";
      /** `refused`: nobody listens there. `busy`: it was not asked, too many others are. */
      readonly code: ConnectionErrorKind | "busy";
      /** For people, as the end of a sentence that names the address. */
      readonly reason: string;
    };

export interface MemberProbeOptions {
  readonly clusterId: ClusterId;
  /** The node that asks. */
  readonly nodeId: NodeId;
  readonly bootId: string;
  readonly stack: NetworkStack;
  /** Whether the line to a node is cut, so that a failure can be tried out. Default: none is. */
  readonly isCutOff?: (id: NodeId) => boolean;
  /** For one answer, in ms: name, connection and hello. Default: two seconds. */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 2000;

/** Addresses that are asked at once. */
const PROBES_MAX = 16;

/**
 * Asks who listens at an address before the members agree on it. It calls as a client, which every
 * node lets in and tells its name, so that the answer is the same from a member, from a server that
 * waits to be added, and from one of another cluster.
 */
export class MemberProbe {
  readonly #options: MemberProbeOptions;
  #running = 0;

  constructor(options: MemberProbeOptions) {
    this.#options = options;
  }

  /** Who answers at `address` (`host:port`), where `id` is expected. Never rejected. */
  async ask(id: NodeId, address: string): Promise<ProbeAnswer> {
    if (this.#options.isCutOff?.(id) === true) {
      const reason = `cannot be asked: the line to ${id} is cut (quorate heal)`;
      return { kind: "noAnswer", code: "timeout", reason };
    }
    if (this.#running >= PROBES_MAX) {
      const reason = `was not asked: ${PROBES_MAX} other addresses are being asked`;
      return { kind: "noAnswer", code: "busy", reason };
    }
    this.#running += 1;
    try {
      return this.#judge(id, await this.#greet(address));
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      return withoutHello(error);
    } finally {
      this.#running -= 1;
    }
  }

  async #greet(address: string): Promise<Hello> {
    const { nodeId, bootId, stack, timeoutMs = TIMEOUT_MS } = this.#options;
    const connection = await dial({
      address,
      hello: helloOfClient(nodeId, bootId),
      connectTimeoutMs: timeoutMs,
      handlers: { onMessage: ignore, onBatchEnd: ignore, onClose: ignore },
      stack,
    }).connected;
    connection.close();
    return connection.remoteHello;
  }

  #judge(id: NodeId, hello: Hello): ProbeAnswer {
    const { clusterId } = this.#options;
    const { from } = hello;
    if (hello.clusterId !== clusterId) {
      const reason = `is ${from} of cluster ${hello.clusterId ?? "?"}, not ${id} of ${clusterId}`;
      return { kind: "somebodyElse", hello, reason };
    }
    if (from !== id) return { kind: "somebodyElse", hello, reason: `is ${from}, not ${id}` };
    return { kind: "answered", hello };
  }
}

function withoutHello({ kind, refusal, accepted, message }: ConnectionError): ProbeAnswer {
  // What it says is no hello of this protocol. A node that is full says so, and may be the right one.
  const isForeign = kind === "protocol" || refusal?.code === "protocolVersion";
  if (isForeign) {
    return {
      kind: "somebodyElse",
      hello: null,
      reason: `is no node that is understood: ${message}`,
    };
  }
  const reasons: Partial<Record<ConnectionErrorKind, string>> = {
    refused: "is an address where nobody listens",
    unresolved: "is an address that cannot be resolved",
    timeout: accepted
      ? "takes connections, but says nothing: its process hangs, or is no node"
      : "does not answer: the machine is off, or cannot be reached from here",
  };
  const reason = reasons[kind] ?? `does not answer: ${message}`;
  return { kind: "noAnswer", code: kind, reason };
}

/** It names neither cluster nor node: then whoever is there says who it is, and refuses nothing. */
function helloOfClient(nodeId: NodeId, bootId: string): Hello {
  return {
    type: "Hello",
    protocolVersion: PROTOCOL_VERSION,
    clusterId: null,
    from: nodeId,
    to: null,
    role: "client",
    incarnation: null,
    bootId,
    advertiseAddress: null,
    softwareVersion: SOFTWARE_VERSION,
    capabilities: [],
    bootNumber: null,
    configurationIndex: null,
  };
}

function ignore(): void {
  // The hello was all that was wanted.
}
