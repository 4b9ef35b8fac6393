import type { ClientReply, ReplyTo } from "@quorate/wire";
import type { ResponseHeader } from "@quorate/wire/etcd";
import type { Caller, RequestContext } from "../../service/request-context.ts";
import type { UnaryRequest } from "../../service/request-router.ts";
import { Callers } from "./callers.ts";
import { RefusedError } from "./errors.ts";
import { etcdIdOf } from "./ids.ts";
import type { NodeParts } from "./node-parts.ts";
import type { Call } from "./rpc.ts";

/** Sends native requests through the node's service, on behalf of a call. */
export class Backend {
  readonly parts: NodeParts;
  readonly callers: Callers;
  readonly #clusterId: string;
  readonly #memberId: string;
  readonly #contexts = new WeakMap<Caller, RequestContext>();

  constructor(parts: NodeParts) {
    this.parts = parts;
    this.callers = new Callers(parts);
    this.#clusterId = etcdIdOf(parts.clusterId);
    this.#memberId = etcdIdOf(parts.clusterId, parts.nodeId);
  }

  /** The newest revision that this node has applied or replied with. Reads and watches must not precede it. */
  get revision(): number {
    return this.parts.store.revision;
  }

  header(revision: number = this.revision): ResponseHeader {
    const raftTerm = this.parts.driver.live.currentTerm;
    return { clusterId: this.#clusterId, memberId: this.#memberId, revision, raftTerm };
  }

  /** The `requestId` is not used. @throws EtcdError */
  send<Request extends UnaryRequest>(
    request: Request,
    call: Call,
  ): Promise<ReplyTo<Request["type"]>> {
    return new Promise((resolve, reject) => {
      this.parts.service.handle(request, this.contextOf(call), (reply: ClientReply) => {
        if (reply.type === "ErrorReply") reject(new RefusedError(reply));
        else resolve(reply as never);
      });
    });
  }

  /** For streams. @throws EtcdError if the call's token is not valid. */
  contextOf(call: Call): RequestContext {
    const caller = this.callers.of(call);
    const known = this.#contexts.get(caller);
    if (known !== undefined) return known;
    const context: RequestContext = {
      caller,
      sharesEntries: true,
      allowsForwarding: true,
      onHistory: () => undefined,
      whenWritable: (_requestId, build) => build(),
      // Concurrent calls have no order.
      hold: () => () => undefined,
    };
    this.#contexts.set(caller, context);
    call.connection.onClose(() => this.parts.service.release(context));
    return context;
  }
}
