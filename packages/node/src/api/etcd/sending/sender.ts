import type { ClientReply, ClientRequest, ErrorReply, RangeReply, ReplyTo } from "@quorate/wire";
import { CLIENT_REQUESTS } from "@quorate/wire";
import type { Caller, RequestContext } from "../../../service/request-context.ts";
import type { UnaryRequest } from "../../../service/request-router.ts";
import { RefusedError, timedOutError } from "../errors.ts";
import type { NodeParts } from "../node-parts.ts";
import type { ClientConnection } from "../rpc.ts";
import { contextFor, type PrincipalChannel } from "./principal-channel.ts";
import { type CallDeadline, RetryPolicy } from "./retry-policy.ts";
import type { Slot } from "./session-pool.ts";
import { traitsOf } from "../../../service/request-traits.ts";
import { checkPermission } from "../../../service/access/permission-check.ts";

/**
 * A client may half-close its connection (close its sending side) while its write still waits to be
 * submitted. Such a write is dropped after this time.
 *
 * The time is a compromise. Some clients half-close after every request and still expect a reply,
 * so their writes need time to get a session. Other clients half-close because they have timed out,
 * and no longer want the write.
 */
const HALF_CLOSED_WAIT_MS = 500;

/** One request, through all of its attempts. */
interface PendingRequest {
  readonly request: UnaryRequest;
  readonly call: CallDeadline;
  /** The session and serial number of a write, reused by all of its attempts. */
  sessionSlot: Slot | null;
}

export interface SenderOptions {
  /** The components of this node that the etcd API uses. */
  readonly parts: NodeParts;
  readonly caller: Caller;
  readonly connection: Pick<ClientConnection, "whenWritable" | "noteStoreBytesRead">;
  /**
   * The client sessions and the connections to the leader, which all etcd connections of one user
   * share.
   */
  readonly channel: PrincipalChannel;
  /**
   * Called with the revision of a reply from the leader. This node may not have applied that
   * revision yet.
   */
  readonly onRevision: (revision: number) => void;
}

/**
 * Sends requests to the cluster for one etcd client, after its calls have been translated to
 * Quorate's native protocol. etcd's clients do not retry writes, so this class retries for them.
 * Writes go through a client session, so a retried write takes effect only once.
 */
export class Sender {
  /**
   * Represents this caller in direct calls to the node's service, such as for a watch. The service
   * ties per-connection state to this object.
   */
  readonly context: RequestContext;
  readonly #options: SenderOptions;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.context = {
      ...contextFor(options.caller),
      whenWritable: (_requestId, build) => options.connection.whenWritable(build),
    };
  }

  /**
   * Sends `request`, retries it if necessary, and resolves with the reply. The `requestId` and
   * `session` that the caller put in `request` are ignored.
   * @throws EtcdError
   */
  async send<Request extends UnaryRequest>(
    request: Request,
    call: CallDeadline,
  ): Promise<ReplyTo<Request["type"]>> {
    const { parts, caller, channel, onRevision } = this.#options;
    const pending: PendingRequest = { request, call, sessionSlot: null };
    let retries: RetryPolicy | null = null;
    channel.retain();
    try {
      for (;;) {
        // Wait for the attempt even if the client cancels the call. Otherwise a client that keeps
        // cancelling could pile up any number of pending writes in the log.
        const reply = await this.#authorizeAndSubmit(pending);
        if (reply.type !== "ErrorReply") {
          this.#releaseSlot(pending, true);
          const { isServedFromLeaderStore } = traitsOf(request.type);
          if (isServedFromLeaderStore && "revision" in reply) onRevision(reply.revision);
          return reply as never;
        }
        if (reply.code === "sessionExpired" && pending.sessionSlot !== null) {
          channel.sessions.forget(pending.sessionSlot.session);
          this.#releaseSlot(pending, false);
        }
        retries ??= new RetryPolicy(parts, request, caller, call);
        await retries.awaitRetry(reply);
      }
    } finally {
      this.#releaseSlot(pending, false);
      channel.release();
    }
  }

  /** Checks the caller's permission for `request`, without sending it. @throws EtcdError */
  async authorize(request: ClientRequest): Promise<void> {
    const { parts, caller } = this.#options;
    if (parts.service.access.policy.authorize(request, caller) === null) return;
    const refusal = await this.#checkAccess(request);
    if (refusal !== null) throw new RefusedError(refusal, caller);
  }

  async #checkAccess(request: ClientRequest): Promise<ErrorReply | null> {
    const { parts, caller } = this.#options;
    const denial = await checkPermission(parts.service.access, request, caller);
    return denial === null ? null : parts.service.refuse(request.requestId, denial);
  }

  #authorizeAndSubmit(pending: PendingRequest): Promise<ClientReply> {
    const { parts, caller } = this.#options;
    const { request } = pending;
    if (parts.service.access.policy.authorize(request, caller) === null) {
      return this.#submit(pending);
    }
    return this.#checkAccess(request).then<ClientReply>(
      (refusal) => refusal ?? this.#submit(pending),
    );
  }

  #submit(pending: PendingRequest): Promise<ClientReply> {
    const { parts, caller, connection, channel } = this.#options;
    let { request } = pending;
    if (this.#isAbandonedWrite(pending)) throw timedOutError();
    if ("session" in request) {
      const slot = (pending.sessionSlot ??= channel.sessions.tryTakeSlot());
      if (slot === null) return this.#waitForSlotAndSubmit(pending);
      request = { ...request, session: slot.session.operation(slot.serial) };
    }
    return new Promise((resolve) => {
      if (traitsOf(request.type).isServedFromLeaderStore) {
        return channel.handle(request, caller, resolve);
      }
      parts.service.handle(request, this.context, (reply) => {
        if (reply.type === "RangeReply") connection.noteStoreBytesRead(replySizeBytes(reply));
        resolve(reply);
      });
    });
  }

  #isAbandonedWrite({ request, call }: PendingRequest): boolean {
    const { isEnded, halfClosedRequestAtMs, needsOutcome } = call;
    if (!isEnded && halfClosedRequestAtMs === null) return false;
    if (needsOutcome === true || CLIENT_REQUESTS[request.type].effect !== "write") return false;
    const nowMs = this.#options.parts.clock.nowMs();
    return isEnded || nowMs - (halfClosedRequestAtMs ?? nowMs) > HALF_CLOSED_WAIT_MS;
  }

  async #waitForSlotAndSubmit(pending: PendingRequest): Promise<ClientReply> {
    const slotOrError = await this.#options.channel.sessions.waitForSlot(pending.call);
    if (slotOrError === null) throw timedOutError();
    if ("type" in slotOrError) return slotOrError;
    pending.sessionSlot = slotOrError;
    return await this.#submit(pending);
  }

  #releaseSlot(pending: PendingRequest, isAnswered: boolean): void {
    if (pending.sessionSlot !== null) {
      this.#options.channel.sessions.releaseSlot(pending.sessionSlot, isAnswered);
    }
    pending.sessionSlot = null;
  }
}

function replySizeBytes({ kvs, packed }: RangeReply): number {
  let bytes = packed?.bytes.length ?? 0;
  for (const { key, value } of kvs) bytes += key.length + value.length;
  return bytes;
}
