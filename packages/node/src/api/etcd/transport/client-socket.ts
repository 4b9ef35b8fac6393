import type { Socket } from "node:net";
import type { Identity } from "@quorate/wire";
import type { ByteStream } from "@quorate/wire/net";
import { formatAddress } from "@quorate/wire/net";
import type { Owner } from "../../../budget/shares.ts";
import type { TrackedConnection } from "../../../security/open-connections.ts";

/** The connection of one of etcd's clients, after any TLS handshake. */
export class ClientSocket implements TrackedConnection {
  readonly stream: Socket;
  readonly remoteHello = { role: "client", from: "etcd-client" } as const;
  readonly remoteAddress: string;
  readonly isEncrypted: boolean;
  readonly remoteIdentity: Identity | null;
  readonly remoteChain: readonly Uint8Array[];
  /** Whether the connection has a valid user. */
  isAuthenticated = false;
  /**
   * Whether the connection has been charged to the memory budget. Until then, it counts towards the
   * listener's limit on unauthenticated sockets.
   */
  isAdmitted = false;
  /**
   * Returns the user whose memory budget pays for this connection; `stranger` means an
   * unauthenticated client. Set by the connection's `ApiConnection`.
   */
  owner: () => Owner = () => ({ kind: "stranger", name: "" });
  /**
   * Whether a login may be in progress, in which case the listener does not count the socket as
   * idle. True while the node works on any call of this connection, because an unauthenticated
   * client's call is typically a login.
   */
  isLoggingIn: () => boolean = () => false;

  constructor(stream: ByteStream) {
    const { remoteCertificate: certificate } = stream;
    // The cast is safe: the etcd port never runs on a simulated network, because node:http2 needs
    // real sockets.
    this.stream = stream as Socket;
    this.remoteAddress = addressOf(stream);
    this.isEncrypted = stream.encrypted === true;
    this.remoteIdentity = certificate?.identity ?? null;
    this.remoteChain = certificate !== undefined && "chain" in certificate ? certificate.chain : [];
  }

  onceClosed(fn: () => void): void {
    this.stream.once("close", fn);
  }

  close(): void {
    this.stream.destroy();
  }
}

export function addressOf({ remoteAddress = "?", remotePort = 0 }: ByteStream): string {
  return formatAddress({ host: remoteAddress, port: remotePort });
}
