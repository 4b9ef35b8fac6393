import type { ClientReply, ClientRequest, RequestId } from "@quorate/wire";
import type { ConnectionError } from "@quorate/wire/net";
import type { LinkRequest, LinkRequestHandlers, NodeLink } from "./node-link.ts";

class Copy implements LinkRequestHandlers {
  readonly request: LinkRequest;
  /** The process that it was sent to. */
  readonly bootId: string | undefined;
  hasFailed = false;
  #reply: ClientReply | null = null;
  #handlers: LinkRequestHandlers | null = null;

  constructor(link: NodeLink, build: (requestId: RequestId) => ClientRequest) {
    this.bootId = link.nodeHello?.bootId;
    this.request = link.request(build, this);
  }

  onReply(reply: ClientReply): void {
    this.hasFailed = reply.type === "ErrorReply";
    this.#reply = reply;
    this.#handlers?.onReply(reply);
  }

  onFailure(error: ConnectionError, sent: boolean): void {
    this.hasFailed = true;
    this.#handlers?.onFailure(error, sent);
  }

  reportTo(handlers: LinkRequestHandlers): void {
    this.#handlers = handlers;
    if (this.#reply !== null) handlers.onReply(this.#reply);
  }
}

/**
 * Copies of a repeatable request, which travel with a search's first status requests and so save a
 * round trip. Only the copy at the node that the search then chooses counts, so a reply passes the
 * same checks as if its request had waited.
 */
export class EarlyCopies {
  readonly #copies: Map<NodeLink, Copy>;

  constructor(links: readonly NodeLink[], build: (requestId: RequestId) => ClientRequest) {
    this.#copies = new Map(links.map((link) => [link, new Copy(link, build)]));
  }

  /**
   * Reports the outcome of the copy at `link` to `handlers`, at once if it is known, and abandons
   * the others. Returns null if the request must be sent again.
   */
  adopt(link: NodeLink, handlers: LinkRequestHandlers): LinkRequest | null {
    const copy = this.#copies.get(link);
    const isUsable = copy?.hasFailed === false && copy.bootId === link.nodeHello?.bootId;
    if (isUsable) this.#copies.delete(link);
    this.abandon();
    if (!isUsable) return null;
    copy.reportTo(handlers);
    return copy.request;
  }

  abandon(): void {
    for (const { request } of this.#copies.values()) request.abandon();
    this.#copies.clear();
  }
}
