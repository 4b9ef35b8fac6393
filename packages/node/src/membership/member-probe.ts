import type { ClusterId, Hello, NodeId } from "@quorate/wire";
import { clientHello } from "@quorate/wire";
import type { ConnectionErrorKind, Dialer } from "@quorate/wire/net";
import { ConnectionError } from "@quorate/wire/net";
import type { TcpTransport } from "../transport/tcp-transport.ts";

/**
 * The result of probing an address. Only `otherNode` proves that the expected node is not there.
 * `noAnswer` may be temporary.
 */
export type ProbeResult =
  | { readonly kind: "answered"; readonly hello: Hello }
  | {
      readonly kind: "otherNode";
      /** Null if the listener is not a Quorate node, or speaks another protocol version. */
      readonly hello: Hello | null;
      /** Error text that is printed after the address, for example "is n3, not n2". */
      readonly reason: string;
    }
  /** The expected node responded, but cannot become a member. `reason` says why, and how to fix it. */
  | { readonly kind: "unfit"; readonly reason: string }
  | {
      readonly kind: "noAnswer";
      /**
       * Why there was no answer. For example, `refused` means that nothing is listening. `busy`
       * means that the probe was skipped because too many probes are in flight.
       */
      readonly code: ConnectionErrorKind | "busy";
      /** Error text that is printed after the address, for example "refuses connections". */
      readonly reason: string;
    };

export interface MemberProbeOptions {
  readonly clusterId: ClusterId;
  /** The probing node. */
  readonly nodeId: NodeId;
  readonly bootId: string;
  readonly dialer: Dialer;
  /**
   * Used to check whether fault injection has cut the link to a node. Absent before this node has
   * started.
   */
  readonly transport?: TcpTransport;
  /**
   * Timeout of one probe in ms, covering the DNS lookup, connecting and the `Hello` handshake.
   * Default: two seconds.
   */
  readonly timeoutMs?: number;
}

const DEFAULT_PROBE_TIMEOUT_MS = 2000;

/** Maximum number of probes in flight. */
const IN_FLIGHT_PROBES_MAX = 16;

/**
 * Finds out which server listens at an address, before that address is used in a membership change.
 * It connects as a client, because every node accepts clients and tells them its identity. So it
 * works the same for a member, a server that is waiting to be added, and a server of another
 * cluster.
 */
export class MemberProbe {
  readonly #options: MemberProbeOptions;
  #inFlightCount = 0;

  constructor(options: MemberProbeOptions) {
    this.#options = options;
  }

  /** Probes `address` (`host:port`), where `id` is expected. Never rejects. */
  async probe(id: NodeId, address: string): Promise<ProbeResult> {
    if (this.#options.transport?.isCutOff(id) === true) {
      const reason = `cannot be probed: an injected fault cuts the link to ${id} (quorate heal)`;
      return { kind: "noAnswer", code: "timeout", reason };
    }
    if (this.#inFlightCount >= IN_FLIGHT_PROBES_MAX) {
      const reason = `was not probed: ${IN_FLIGHT_PROBES_MAX} other probes are in flight`;
      return { kind: "noAnswer", code: "busy", reason };
    }
    this.#inFlightCount += 1;
    try {
      return this.#classify(id, await this.#handshake(address));
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      return classifyError(error);
    } finally {
      this.#inFlightCount -= 1;
    }
  }

  async #handshake(address: string): Promise<Hello> {
    const { nodeId, bootId, dialer, timeoutMs = DEFAULT_PROBE_TIMEOUT_MS } = this.#options;
    return await dialer.handshake(address, clientHello(nodeId, bootId), timeoutMs);
  }

  #classify(id: NodeId, hello: Hello): ProbeResult {
    const { clusterId } = this.#options;
    const { from } = hello;
    if (hello.clusterId !== clusterId) {
      const reason = `is ${from} of cluster ${hello.clusterId ?? "?"}, not ${id} of ${clusterId}`;
      return { kind: "otherNode", hello, reason };
    }
    if (from !== id) return { kind: "otherNode", hello, reason: `is ${from}, not ${id}` };
    return { kind: "answered", hello };
  }
}

function classifyError({
  kind,
  refusal,
  accepted,
  message,
  tlsFailure,
}: ConnectionError): ProbeResult {
  if (tlsFailure !== null) {
    return { kind: "unfit", reason: `cannot be reached securely: ${message}` };
  }
  // Only a protocol mismatch proves that this is the wrong server. Other refusals, such as for a
  // connection limit, may come from the right node.
  const isProtocolMismatch = kind === "protocol" || refusal?.code === "protocolVersion";
  if (isProtocolMismatch) {
    return {
      kind: "otherNode",
      hello: null,
      reason: `is not a compatible Quorate node: ${message}`,
    };
  }
  const reasons: Partial<Record<ConnectionErrorKind, string>> = {
    refused: "refuses connections",
    unresolved: "cannot be resolved",
    timeout: accepted
      ? "accepts connections but does not respond: the process is hung, or is not a Quorate node"
      : "does not respond: the machine is down or unreachable",
  };
  const reason = reasons[kind] ?? `does not respond: ${message}`;
  return { kind: "noAnswer", code: kind, reason };
}
