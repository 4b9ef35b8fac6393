import type { HelloRefused } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { TLS_REQUIRED } from "@quorate/wire/net";
import type { MemoryBudget } from "../../../budget/memory-budget.ts";
import type { NodePhase } from "../../../monitoring/monitored-node.ts";
import type { Clock } from "../../../ports/clock.ts";
import { assert } from "../../../raft/index.ts";
import type { Log } from "../../../reports/log.ts";
import type { Meter } from "../../../reports/meter.ts";
import type { PortSecurity } from "../../../security/port-security.ts";
import { ReplyScheduler } from "../../shared/reply-scheduler.ts";
import { Backend } from "../backend.ts";
import type { Callers } from "../callers.ts";
import type { NodeParts } from "../node-parts.ts";
import { createHandlers } from "../services/index.ts";
import { ApiConnection, type SharedConnectionResources } from "./api-connection.ts";
import { CallGate } from "./calls/call-gate.ts";
import { toEtcdError } from "./calls/call-outcome.ts";
import { CallRouter } from "./calls/call-router.ts";
import type { ClientSocket } from "./client-socket.ts";
import { EtcdListener } from "./etcd-listener.ts";
import { type Exchange, reply } from "./exchange.ts";
import { replyWithJsonError } from "./calls/gateway-wire.ts";
import { refuseGrpc } from "./calls/grpc-wire.ts";
import { type HttpHandlers, HttpServers } from "./http-servers.ts";
import { OVERHEAD_LIMITS, TIME_SLICE_MS } from "./limits.ts";
import { LoginDeadlines } from "./login-deadlines.ts";
import { OpenCalls, STOPPED } from "./calls/open-calls.ts";
import { OverheadPoller } from "./overhead-meter.ts";
import { StatusPages } from "./status-pages.ts";
import { JobScheduler } from "./job-scheduler.ts";

const JSON_GATEWAY_PATH = /^\/v3(?:beta)?\/(?<path>.*)$/u;

/** How long a stopping node waits for calls in progress. */
const DRAIN_MS = 2000;
/** How long a stopping node waits for clients to read their last replies. */
const FLUSH_MS = 500;

export interface EtcdPortOptions {
  /**
   * The security settings to use until the node has opened its data directory and knows what its
   * cluster requires.
   */
  readonly security: PortSecurity;
  readonly budget: MemoryBudget;
  readonly connectionsMax: number;
  /** The timeout for the TLS handshake. The wait for the client's first bytes has the same timeout. */
  readonly greetingTimeoutMs: number;
  readonly electionTimeoutMs: number;
  readonly clock: Clock;
  readonly log: Log;
  /** Records the node's metrics. */
  readonly meter: Meter | undefined;
}

interface ServingState {
  readonly router: CallRouter;
  readonly calls: OpenCalls;
  readonly callers: Callers;
}

/**
 * The network port that serves the etcd-compatible API. It answers health probes as soon as it is
 * open, and accepts API calls once the node is serving.
 */
export class EtcdPort {
  /** The node's lifecycle phase. The code that created this port keeps it up to date. */
  phase: NodePhase = { kind: "loading" };
  /** The code that created this port must call `listener.listen`. */
  readonly listener: EtcdListener;
  readonly #options: EtcdPortOptions;
  readonly #servers: HttpServers;
  readonly #statusPages: StatusPages;
  /**
   * The limits and schedulers that all connections share. Some exist twice: `users` is for
   * authenticated clients, and `strangers` is for unauthenticated ones. An `OverheadPoller`
   * periodically checks that a client is not sending too many bytes outside of request bodies.
   */
  readonly #sharedResources: SharedConnectionResources;
  readonly #connections = new Set<ApiConnection>();
  #security: PortSecurity;
  #serving: ServingState | null = null;

  constructor(options: EtcdPortOptions) {
    this.#options = options;
    this.#security = options.security;
    this.#statusPages = new StatusPages(options.clock, () => this.phase);
    const { budget, clock } = options;
    this.#sharedResources = {
      budget,
      clock,
      replyScheduler: new ReplyScheduler(clock),
      jobSchedulers: {
        users: new JobScheduler(clock, TIME_SLICE_MS.users),
        strangers: new JobScheduler(clock, TIME_SLICE_MS.strangers),
      },
      loginDeadlines: new LoginDeadlines(clock),
      overheadPollers: {
        users: new OverheadPoller(clock, OVERHEAD_LIMITS.users),
        strangers: new OverheadPoller(clock, OVERHEAD_LIMITS.strangers),
      },
    };
    const handlers: HttpHandlers = {
      onGrpc: (stream, headers, connection) => {
        if (connection.refusal === null && this.#serving !== null) {
          this.#serving.router.serveGrpc(stream, headers, connection);
        } else {
          refuseGrpc(stream, connection.refusal ?? STOPPED);
          connection.drain();
        }
      },
      onHttpRequest: (exchange, connection) => this.#serveHttp(exchange, connection),
    };
    this.#servers = new HttpServers(handlers, budget.totalBytes, clock);
    this.listener = new EtcdListener({
      ...options,
      security: () => this.#security,
      // HTTP/2 is refused until the node is serving. Prefer HTTP/1.1 until then, so that a health
      // probe that supports both protocols gets an answer.
      alpnProtocols: () => (this.#serving === null ? ["http/1.1", "h2"] : ["h2", "http/1.1"]),
      onClient: (...client) => this.#accept(...client),
    });
  }

  /** Starts serving calls. */
  serve(parts: NodeParts, security: PortSecurity): void {
    const { clock, log, driver } = parts;
    const { electionTimeoutMs, meter } = this.#options;
    const hasLeader = (): boolean => driver.view().leaderId !== null;
    const { progress, clientActivity } = parts.service;
    const calls = new OpenCalls({ clock, electionTimeoutMs, hasLeader });
    calls.setMemberStuck(progress.isStuck);
    progress.addListener(() => calls.setMemberStuck(progress.isStuck));
    const backend = new Backend(parts);
    const { callers } = backend;
    const gate = new CallGate(parts, callers);
    const context = { openCalls: calls, gate, clock, log, meter, clientActivity };
    // Close the existing connections, which were admitted before the cluster's security
    // requirements were known.
    for (const connection of this.#connections) connection.disconnect();
    this.#security = security;
    this.#serving = { calls, callers, router: new CallRouter(createHandlers(backend), context) };
    parts.service.access.addRevocationListener(() => {
      for (const connection of this.#connections) connection.updateOwner();
    });
  }

  /**
   * Tells clients to use another node, but lets the calls in progress finish. If those calls
   * failed, applications would see the errors, because etcd's clients do not retry writes.
   */
  async drain(): Promise<void> {
    void this.listener.stopListening();
    for (const connection of this.#connections) connection.drain();
    await this.#serving?.calls.drain(DRAIN_MS);
  }

  /** Fails the calls in progress, and all future calls. */
  failAllCalls(): void {
    this.#serving?.calls.stop();
  }

  async close(): Promise<void> {
    this.failAllCalls();
    await this.drain();
    const flushTimer = this.#options.clock.after(FLUSH_MS, () => this.listener.disconnectAll());
    await this.listener.stopListening();
    flushTimer.cancel();
  }

  #accept(socket: ClientSocket, isHttp2: boolean, helloRefusal: HelloRefused | null): void {
    // Refuse HTTP/2 until the node serves: a gRPC client sends writes to any connected endpoint,
    // and would not retry them when they fail.
    if (isHttp2 && this.#serving === null) return socket.close();
    const refusal = helloRefusal === null ? null : refusalToEtcdError(helloRefusal);
    const callers = this.#serving?.callers;
    const connection = new ApiConnection(socket, refusal, this.#sharedResources, (caller) => {
      assert(callers !== undefined, "a node that does not serve has identified a caller");
      return callers.budgetOwnerOf(caller);
    });
    this.#connections.add(connection);
    connection.onClose(() => this.#connections.delete(connection));
    if (callers === undefined || refusal !== null) connection.updateOwner();
    else connection.noteLogin(callers.defaultCallerFor(connection));
    if (connection.isClosed) return;
    if (isHttp2) this.#servers.serveHttp2(connection);
    else this.#servers.serveHttp1(connection);
  }

  #serveHttp(exchange: Exchange, connection: ApiConnection): void {
    // HAProxy's health checks use OPTIONS by default. etcd replies 200 to that on any path, even if
    // it is unhealthy. Do the same once the node is serving.
    if (exchange.method === "OPTIONS" && connection.refusal === null) {
      return reply(exchange, this.#serving === null ? 503 : 200, "", {});
    }
    const url = URL.parse(exchange.target, "http://localhost");
    if (url === null) return reply(exchange, 400, "the path is malformed\n");
    const path = JSON_GATEWAY_PATH.exec(url.pathname)?.groups?.["path"];
    if (connection.refusal !== null) {
      connection.drain();
      replyWithJsonError(exchange, connection.refusal);
    } else if (path === undefined) {
      this.#statusPages
        .serve(exchange, url)
        .catch((error: unknown) => replyWithJsonError(exchange, toEtcdError(error, this.#options)));
    } else if (this.#serving === null) {
      const text = `quorate: the node is ${this.phase.kind}; /readyz says why`;
      replyWithJsonError(exchange, new EtcdError(Code.unavailable, text));
    } else {
      this.#serving.router.serveJson(exchange, path, connection);
    }
  }
}

function refusalToEtcdError(refusal: HelloRefused): EtcdError {
  const remedy =
    refusal === TLS_REQUIRED ? "use an https:// endpoint, and the cluster's CA" : refusal.remedy;
  return new EtcdError(Code.unauthenticated, `quorate: ${refusal.message}; ${remedy}`);
}
