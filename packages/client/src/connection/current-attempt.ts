import type { ClientReply } from "@quorate/wire";
import type { ConnectionError } from "@quorate/wire/net";
import type { LinkRequest, LinkRequestHandlers } from "./node-link.ts";

export interface AttemptOwner {
  onReply(endpoint: string, reply: ClientReply): void;
  onConnectionFailed(endpoint: string, error: ConnectionError, sent: boolean): void;
}

/** The attempt in flight, at one node. */
export class CurrentAttempt implements LinkRequestHandlers {
  readonly endpoint: string;
  /**
   * When the node's silence starts to count: the send time, plus any intended delay such as a long
   * poll.
   */
  readonly waitStartMs: number;
  /** The connection predates the attempt, so it may have broken unnoticed long ago. */
  readonly isOnReusedConnection: boolean;
  readonly isResendable: boolean;
  request: LinkRequest | null = null;
  /** When to next check whether the node has been silent for too long. Infinity means never. */
  silenceCheckAtMs: number = Infinity;
  /**
   * When the node is silent, the call either searches for a new leader or checks that the node is
   * alive. This function cancels that work. Null if neither is running.
   */
  stopProbing: (() => void) | null = null;
  owner: AttemptOwner;

  constructor(
    owner: AttemptOwner,
    endpoint: string,
    initial: Pick<CurrentAttempt, "waitStartMs" | "isOnReusedConnection" | "isResendable">,
  ) {
    this.owner = owner;
    this.endpoint = endpoint;
    this.waitStartMs = initial.waitStartMs;
    this.isOnReusedConnection = initial.isOnReusedConnection;
    this.isResendable = initial.isResendable;
  }

  onReply(reply: ClientReply): void {
    this.owner.onReply(this.endpoint, reply);
  }

  onFailure(error: ConnectionError, sent: boolean): void {
    this.owner.onConnectionFailed(this.endpoint, error, sent);
  }
}
