import type { ReplyTo } from "@quorate/wire";
import type { ResponseHeader } from "@quorate/wire/etcd";
import type { Caller, RequestContext } from "../../service/request-context.ts";
import type { UnaryRequest } from "../../service/request-router.ts";
import { Callers } from "./callers.ts";
import { etcdIdOf } from "./ids.ts";
import type { NodeParts } from "./node-parts.ts";
import type { Call, ClientConnection } from "./rpc.ts";
import { PrincipalChannels } from "./sending/principal-channel.ts";
import { Sender } from "./sending/sender.ts";

/** Sends native Quorate requests through the node's service, on behalf of an etcd API call. */
export class Backend {
  readonly parts: NodeParts;
  readonly callers: Callers;
  readonly #clusterId: string;
  readonly #memberId: string;
  readonly #channels: PrincipalChannels;
  readonly #senders = new WeakMap<Caller, Sender>();
  /**
   * The newest revision in any reply. It can exceed the store's, because a follower replies to a
   * forwarded write before applying it.
   */
  #newestRepliedRevision = 0;

  constructor(parts: NodeParts) {
    this.parts = parts;
    this.callers = new Callers(parts);
    this.#channels = new PrincipalChannels(parts);
    this.#clusterId = etcdIdOf(parts.clusterId);
    this.#memberId = etcdIdOf(parts.clusterId, parts.nodeId);
  }

  /**
   * The newest revision that this node has applied or replied with. Reads and watches must see at
   * least this revision.
   */
  get revision(): number {
    return Math.max(this.parts.store.revision, this.#newestRepliedRevision);
  }

  header(revision: number = this.revision): ResponseHeader {
    const raftTerm = this.parts.driver.live.currentTerm;
    return { clusterId: this.#clusterId, memberId: this.#memberId, revision, raftTerm };
  }

  /** See {@link Sender.send}. @throws EtcdError */
  send<Request extends UnaryRequest>(
    request: Request,
    call: Call,
  ): Promise<ReplyTo<Request["type"]>> {
    return this.senderOf(call).send(request, call);
  }

  /**
   * The request context for a streaming call.
   * @throws EtcdError if the call's token is not valid.
   */
  contextOf(call: Call): RequestContext {
    return this.senderOf(call).context;
  }

  /**
   * The {@link Sender} that sends native requests as the call's user. It stays usable after the
   * call's auth token expires.
   * @throws EtcdError if the token is already invalid.
   */
  senderOf(call: Call): Sender {
    const caller = this.callers.identify(call);
    return this.#senders.get(caller) ?? this.#addSender(caller, call.connection);
  }

  #addSender(caller: Caller, connection: ClientConnection): Sender {
    const { parts } = this;
    const channel = this.#channels.getOrCreate(caller);
    const onRevision = (revision: number): void => {
      this.#newestRepliedRevision = Math.max(this.#newestRepliedRevision, revision);
    };
    const sender = new Sender({ parts, caller, connection, channel, onRevision });
    this.#senders.set(caller, sender);
    channel.retain();
    connection.onClose(() => {
      parts.service.release(sender.context);
      channel.release();
    });
    return sender;
  }
}
