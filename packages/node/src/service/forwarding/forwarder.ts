import type { ClientRequest, NodeId } from "@quorate/wire";
import {
  clientHello,
  FRAGMENTS_CAPABILITY,
  HISTORY_CAPABILITY,
  LARGE_REVISIONS_CAPABILITY,
  SHARED_ENTRIES_CAPABILITY,
} from "@quorate/wire";
import type { MemoryRefusal } from "../../budget/account.ts";
import { connectionBytes } from "../../budget/socket-sizes.ts";
import type { Timer } from "../../ports/clock.ts";
import type { AccessControl } from "../access/access-control.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import { isEssential } from "../request-traits.ts";
import type { RequestContext } from "../request-context.ts";
import { type ForwardCallback, MemberLink, type MemberRoute } from "./member-link.ts";

const STALE_CHECK_INTERVAL_MS = 100;
/**
 * A link is a connection on which this node forwards requests to another member. A link is stale if
 * that member is disconnected, or if the link is meant for the leader and that member no longer
 * leads.
 *
 * A link with pending requests is closed only after this many consecutive checks find it stale. The
 * delay gives a leader that steps down gracefully time to reply.
 */
const STALE_CHECKS_MAX = 3;

interface Dependencies extends ServiceDependencies {
  readonly access: AccessControl;
}

interface TrackedLink {
  readonly link: MemberLink;
  /** Whether the link was opened to reach the leader, and so is obsolete once another member leads. */
  readonly needsLeader: boolean;
  consecutiveStaleChecks: number;
}

/**
 * Forwards client requests to other members, over connections called links. Each client (the
 * caller) gets its own links. So the caller's requests keep their order, and are subject to the
 * same limits and backpressure as on a direct connection. The receiving member never forwards a
 * request again.
 *
 * With TLS, a link authenticates with this node's certificate. An `ActAs` message tells the member
 * on whose behalf the requests are sent.
 *
 * A link's memory counts against the budget of the user that the caller is logged in as. A
 * request's memory is not counted here, because the API server that received the request already
 * counts it until the reply arrives.
 */
export class Forwarder {
  readonly #node: Dependencies;
  readonly #linksByCaller = new Map<RequestContext, Set<TrackedLink>>();
  #staleCheckTimer: Timer | null = null;
  #isStopped = false;

  constructor(node: Dependencies) {
    this.#node = node;
  }

  /** Sends `request` to the member `id` at most once, and calls `done` once, now or later. */
  forward(
    id: NodeId,
    request: ClientRequest,
    context: RequestContext,
    done: ForwardCallback,
  ): void {
    const route = this.#isStopped ? null : this.#routeTo(id);
    if (route === null) {
      done({ code: "noLeader", message: `this node has no connection to ${id}` });
      return;
    }
    const tracked = this.#getOrOpenLink(context, route, request);
    if ("code" in tracked) return done(tracked);
    const { link } = tracked;
    link.send(link.encode(request, context.caller), done);
  }

  /** Closes the links of a caller that has disconnected or no longer needs them. */
  release(context: RequestContext): void {
    for (const { link } of this.#linksByCaller.get(context) ?? []) {
      link.close("the caller has left");
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#staleCheckTimer?.cancel();
    for (const { link } of this.#allLinks()) link.close("this node is stopping");
  }

  #getOrOpenLink(
    context: RequestContext,
    route: MemberRoute,
    request: ClientRequest,
  ): TrackedLink | MemoryRefusal {
    const needsLeader = request.type !== "Status" && request.type !== "ReloadStep";
    const callerLinks = this.#linksByCaller.get(context) ?? new Set();
    for (const known of callerLinks) {
      if (known.link.route.bootId === route.bootId && known.needsLeader === needsLeader) {
        return known;
      }
    }
    const { identity, security, access } = this.#node;
    const { clusterId, bootId } = identity;
    const memoryAccount = access.openMemoryAccount(context.caller, (reason) => link.close(reason));
    const bytes = connectionBytes(security.hasCertificate);
    // Connection memory has a limit per user and an overall limit. The link may always exceed the
    // per-user limit, because otherwise the caller's requests could not be served. Exceeding the
    // overall limit evicts another connection. That is allowed only for essential requests, such as
    // lease renewals, which must be served even when memory is short.
    if (isEssential(request)) {
      memoryAccount.charge("connections", bytes);
    } else {
      const refusal = memoryAccount.tryCharge("connections", bytes, true);
      if (refusal !== null) {
        memoryAccount.close();
        return refusal;
      }
    }
    const capabilities = [FRAGMENTS_CAPABILITY, HISTORY_CAPABILITY, LARGE_REVISIONS_CAPABILITY];
    if (context.mayShareLogEntries) capabilities.push(SHARED_ENTRIES_CAPABILITY);
    const link: MemberLink = new MemberLink({
      dialer: security.dialer,
      route,
      hello: { ...clientHello(context.caller.name, bootId, capabilities), clusterId, to: route.id },
      onHistoryUpdate: (update) => {
        if (needsLeader) context.onHistoryUpdate(update);
      },
      onClose: () => {
        memoryAccount.close();
        callerLinks.delete(tracked);
        if (callerLinks.size === 0) this.#linksByCaller.delete(context);
      },
    });
    const tracked: TrackedLink = { link, needsLeader, consecutiveStaleChecks: 0 };
    this.#linksByCaller.set(context, callerLinks.add(tracked));
    this.#scheduleCheck();
    return tracked;
  }

  /** How to reach the member `id`. Returns null if this node has no working peer connection to it. */
  #routeTo(id: NodeId): MemberRoute | null {
    const { transport } = this.#node;
    const { connected, address } = transport.contact(id);
    const hello = transport.answerOf(id);
    if (!connected || address === null || hello === null || transport.isCutOff(id)) return null;
    return { id, address, bootId: hello.bootId };
  }

  #scheduleCheck(): void {
    this.#staleCheckTimer ??= this.#node.clock.after(STALE_CHECK_INTERVAL_MS, () => {
      this.#staleCheckTimer = null;
      this.#closeStale();
      if (this.#linksByCaller.size > 0) this.#scheduleCheck();
    });
  }

  /**
   * Closes links to members that are disconnected or no longer lead. A frozen or partitioned leader
   * neither replies nor closes the connection itself.
   */
  #closeStale(): void {
    const { leaderId } = this.#node.driver.view();
    for (const tracked of this.#allLinks()) {
      const { link, needsLeader } = tracked;
      const { id, bootId } = link.route;
      const isConnected = this.#routeTo(id)?.bootId === bootId;
      const isCurrent = isConnected && (!needsLeader || leaderId === id);
      tracked.consecutiveStaleChecks = isCurrent ? 0 : tracked.consecutiveStaleChecks + 1;
      if (tracked.consecutiveStaleChecks < (link.isIdle ? 1 : STALE_CHECKS_MAX)) continue;
      link.close(isConnected ? "it is no longer the leader" : "the connection was lost");
    }
  }

  #allLinks(): TrackedLink[] {
    return [...this.#linksByCaller.values()].flatMap((callerLinks) => [...callerLinks]);
  }
}
