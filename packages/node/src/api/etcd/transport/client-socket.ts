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
   * Whether the connection is charged to the memory budget. Until it is, the listener limits the
   * number of such sockets.
   */
  isAdmitted = false;
  /** The user that the connection counts against. Set by its `ApiConnection`. */
  owner: () => Owner = () => ({ kind: "stranger", name: "" });
  /** Whether one of its calls waits for the node, as a login does. */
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
