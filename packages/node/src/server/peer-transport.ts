import type { Handshakes } from "../membership/handshakes.ts";
import type { Participation } from "../membership/participation.ts";
import type { Replica } from "../membership/replica.ts";
import { addressMismatchEvent } from "../reports/member-events.ts";
import { CERTIFICATE_MISSING } from "../security/port-security.ts";
import type { Disk } from "../service/disk/disk.ts";
import { TcpTransport } from "../transport/tcp-transport.ts";
import type { NodeAssemblyOptions } from "./assembly-options.ts";

/** Most of these are created after the transport, so only its callbacks may use them. */
interface Dependencies extends Replica {
  readonly handshakes: Handshakes;
  readonly participation: Participation;
  readonly disk: Disk;
}

/** @param whenReady Calls `dial` once the node is ready for its first handshake. */
export function createPeerTransport(
  node: Dependencies,
  options: NodeAssemblyOptions,
  whenReady: (dial: () => void) => void,
): TcpTransport {
  const { peerLinkLimits, clock, random, stack } = options;
  return new TcpTransport({
    // `begin` sets the peers from the core's configuration before the transport starts.
    peers: [],
    helloTo: (peer, bulk) => node.handshakes.hello(peer, bulk),
    judge: (hello) =>
      node.security.isCertificateMissing
        ? CERTIFICATE_MISSING
        : node.handshakes.validateOutbound(hello),
    whenReady,
    dialer: node.security.dialer,
    limits: peerLinkLimits,
    clock,
    wallMs: node.wallMs,
    random,
    onRefused: (peer, refusal, byPeer) => {
      node.handshakes.onRefusal(peer, refusal, byPeer);
      const hasOrigin = node.driver.view().origin !== null;
      if (byPeer) options.onRefused?.({ peer, refusal, hasOrigin });
    },
    onUnreachable: (peer, { address, kind, message }) => {
      // A closed port is normal while a peer starts or restarts.
      const level = kind === "unresolved" || kind === "timeout" ? "warn" : "info";
      node.log[level]({ peer, address, code: kind }, `cannot reach ${peer} at ${message}`);
    },
    filter: {
      admits: (from, message) =>
        node.disk.lostFileDescription === null && node.handshakes.admitsMessage(from, message),
      outbound: (message, to) =>
        node.disk.filterOutbound(to, node.participation.prepareOutbound(message)),
    },
    onElsewhere: (...mismatch) => node.telemetry.emit(addressMismatchEvent(...mismatch)),
    stack,
  });
}
