/* A cluster with TLS and users, in the test's own process. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type {
  AccessChange,
  ClientReply,
  ClientRequest,
  Gate,
  KeyRange,
  NodeEvent,
} from "@quorate/wire";
import { SHARED_ENTRIES_CAPABILITY, SHARED_EVENTS_CAPABILITY } from "@quorate/wire";
import type { TlsMaterial } from "@quorate/wire/net";
import type { IssuedCertificate } from "@quorate/wire/pki";
import { issueUserCertificate } from "@quorate/wire/pki";
import { ManualTime } from "@quorate/testkit/manual-time";
import { eventually, until } from "@quorate/testkit/eventually";
import { LOGIN_DEADLINE_MS } from "../../src/api/native/request-gate.ts";
import type { NodeConfig } from "../../src/config/node-config.ts";
import type { AnyApplication } from "../../src/ports/application.ts";
import type { Clock } from "../../src/ports/clock.ts";
import { createLogger } from "../../src/reports/log.ts";
import { type QuorateServer, startServer } from "../../src/server/server.ts";
import { leaderOf, localConfigs } from "../server/local-servers.ts";
import { bytes, clientHello, type RawClient, type Unnumbered } from "../server/raw-client.ts";
import {
  adminOf,
  connectWith,
  KEY,
  restarted,
  withCertificate,
  withKey,
} from "./secure-servers.ts";

export type Request = Unnumbered<ClientRequest>;

export const ADMIN: TlsMaterial = adminOf(KEY);
export const ANONYMOUS: TlsMaterial = { ca: ADMIN.ca };
export const SUBSCRIBE = { type: "Subscribe", resume: null, stateRateMaxHz: 1 } as const;

const HELLO = clientHello({ capabilities: [SHARED_ENTRIES_CAPABILITY, SHARED_EVENTS_CAPABILITY] });

/** What an election or a slow disk can cause at any time. */
const TRANSIENT =
  /^(?:notLeader|noLeader|notReady|notUpgraded|behind|overloaded|proposalDropped|leadershipLost|transferring)$/u;

export class UsersCluster {
  readonly servers: QuorateServer[] = [];
  readonly configs: NodeConfig[] = [];
  /** The lines that all nodes have logged, at level debug. */
  readonly log: string[] = [];
  readonly #t: TestContext;
  readonly #started: QuorateServer[] = [];
  readonly #deadlines = new Set<() => void>();
  readonly #time = new ManualTime();
  #stepMs = 1;
  /** The application of the next node to start or restart. */
  application: AnyApplication | undefined;
  /**
   * This clock stands still while the process is starved of CPU. Login deadlines expire only
   * through passLoginDeadlines.
   */
  readonly #clock: Clock = {
    nowMs: () => this.#time.stack.nowMs(),
    soon: (fn) => this.#time.stack.soon(fn),
    after: (delayMs, fn) => {
      if (delayMs !== LOGIN_DEADLINE_MS) return this.#time.stack.after(delayMs, fn);
      this.#deadlines.add(fn);
      return { cancel: () => void this.#deadlines.delete(fn) };
    },
  };

  private constructor(t: TestContext) {
    this.#t = t;
    const ticker = setInterval(() => this.#time.advance(this.#stepMs), 1);
    t.after(async () => {
      await this.hurry(Promise.all(this.#started.map((server) => server.stop())));
      clearInterval(ticker);
    });
  }

  /**
   * Authentication is enabled by the log, unless `settings` leave that out. Without `hasKey` the nodes
   * treat the CA as the operator's own, which saves each a thread.
   */
  static async start(
    t: TestContext,
    size: number,
    { hasKey = false, ...changes }: Partial<NodeConfig> & { readonly hasKey?: boolean } = {},
    settings: readonly ("requireTls" | "enableAuth")[] = ["requireTls", "enableAuth"],
  ): Promise<UsersCluster> {
    const cluster = new UsersCluster(t);
    for (const config of await localConfigs(t, size)) {
      // Long enough that a slow disk causes no election.
      const timing = { electionTimeoutMs: 10_000 };
      cluster.configs.push({
        ...(hasKey ? withKey(config) : await withCertificate(config)),
        logLevel: "debug",
        ...timing,
        ...changes,
      });
    }
    cluster.servers.push(...(await Promise.all(cluster.configs.map((one) => cluster.#start(one)))));
    await until("all links", () =>
      cluster.servers.every((one) => one.status().peers.every(({ connected }) => connected)),
    );
    await cluster.hurry(leaderOf(cluster.servers));
    await cluster.change(...settings.map((kind) => ({ kind })));
    await cluster.settled();
    return cluster;
  }

  /** Lets time pass faster while the test waits for a timeout of the nodes. */
  async hurry<Result>(waiting: Promise<Result>): Promise<Result> {
    this.#stepMs = 50;
    try {
      return await waiting;
    } finally {
      this.#stepMs = 1;
    }
  }

  get first(): QuorateServer {
    assert.ok(this.servers[0] !== undefined);
    return this.servers[0];
  }

  async follower(): Promise<QuorateServer> {
    const leader = await this.hurry(leaderOf(this.servers));
    const follower = this.servers.find((server) => server !== leader);
    assert.ok(follower !== undefined);
    return follower;
  }

  async connect(material: TlsMaterial, server = this.first): Promise<RawClient> {
    const client = await connectWith(server, material, HELLO);
    this.#t.after(() => client.close());
    return client;
  }

  /** Sends a request to the leader as the admin, and expects it to succeed. */
  async asAdmin(request: Request): Promise<ClientReply> {
    const reply = await eventually("a reply of the leader", async () => {
      const leader = this.servers.find((server) => server.status().role === "leader");
      if (leader === undefined) {
        this.#time.advance(500);
        return null;
      }
      const admin = await connectWith(leader, ADMIN);
      const found = await admin.ask(request);
      admin.close();
      return TRANSIENT.test(replyCode(found)) ? null : found;
    });
    assert.notEqual(reply.type, "ErrorReply", JSON.stringify(reply));
    return reply;
  }

  async change(...changes: AccessChange[]): Promise<void> {
    await this.asAdmin({ type: "ChangeAccess", changes });
  }

  /** Adds a user with a certificate. It may read and write each of `prefixes`, by a role `NAME-N`. */
  async addUser(
    user: string,
    { roles = [], prefixes = [], password = null }: UserOptions = {},
  ): Promise<IssuedCertificate> {
    const issued = await issueUserCertificate(KEY, { name: user });
    await this.change(
      { kind: "addUser", user, password },
      { kind: "addCertificate", user, certificate: issued.record },
      ...roles.map((role) => ({ kind: "grantRole", user, role }) as const),
      ...prefixes.flatMap((text, at) => roleOn(user, `${user}-${at}`, text)),
    );
    return issued;
  }

  /** Waits until every node has applied what any has applied now. */
  async settled(): Promise<void> {
    const applied = (): number[] => this.servers.map((server) => server.status().lastApplied);
    const index = Math.max(...applied());
    await until("all nodes to apply", () => Math.min(...applied()) >= index);
  }

  /** Cuts `server` off from its peers, or heals it. The nodes need `allowFaults`. */
  async isolate(server: QuorateServer, isCut = true): Promise<void> {
    const rules = (isCut ? server.status().peers : []).flatMap(({ id: peer }) =>
      (["to", "from"] as const).map((direction) => ({ peer, direction, dropRate: 1, delayMs: 0 })),
    );
    const admin = await this.connect(ADMIN, server);
    const reply = await admin.ask({ type: "SetFaults", rules, ttlMs: 600_000 });
    assert.equal(reply.type, "SetFaultsReply");
  }

  /** Keeps new entries from `server` until the returned function is called. */
  async delayEntries(server: QuorateServer): Promise<() => Promise<unknown>> {
    const admin = await this.connect(ADMIN, server);
    const anything = { peer: null, index: null, commit: null, term: null };
    const fault: Gate = {
      kind: "gate",
      action: "hold",
      direction: "from",
      message: "AppendEntries",
      ...anything,
    };
    assert.equal(
      await finalReplyCode(admin, { type: "AimFault", fault, ttlMs: 600_000 }),
      "AimFaultReply",
    );
    return () => finalReply(admin, { type: "AimFault", fault: null, ttlMs: 0 });
  }

  async restart(server: QuorateServer, changes: Partial<NodeConfig> = {}): Promise<QuorateServer> {
    const at = this.servers.indexOf(server);
    const config = this.configs[at];
    assert.ok(config !== undefined);
    await this.hurry(server.stop());
    const started = await this.#start({ ...restarted(config), ...changes });
    this.servers[at] = started;
    return started;
  }

  passLoginDeadlines(): void {
    const due = [...this.#deadlines];
    this.#deadlines.clear();
    for (const fn of due) fn();
  }

  async #start(config: NodeConfig): Promise<QuorateServer> {
    const log = createLogger(config, { write: (line) => void this.log.push(line) });
    const { application } = this;
    const server = await startServer(config, {
      ...(application === undefined ? {} : { application }),
      clock: this.#clock,
      log,
      onFailure: assert.fail,
    });
    this.#started.push(server);
    return server;
  }
}

interface UserOptions {
  readonly roles?: readonly string[];
  readonly prefixes?: readonly string[];
  readonly password?: string | null;
}

/** `text` must end with a slash. */
export function prefix(text: string): KeyRange {
  return { key: bytes(text), rangeEnd: bytes(`${text.slice(0, -1)}0`) };
}

function roleOn(user: string, role: string, text: string): AccessChange[] {
  return [
    { kind: "addRole", role },
    { kind: "grantPermission", role, permission: { type: "readwrite", ...prefix(text) } },
    { kind: "grantRole", user, role },
  ];
}

export function putOf(key: string, value = "v"): Request {
  return { type: "Put", key: bytes(key), value: bytes(value) };
}

export function getOf(
  key: string,
  consistency: "linearizable" | "stale" = "linearizable",
): Request {
  return { type: "Get", key: bytes(key), consistency };
}

/** The reply's error code, or else its type. */
export function replyCode(reply: ClientReply): string {
  return reply.type === "ErrorReply" ? reply.code : reply.type;
}

/** The first reply that is not a transient error. */
export function finalReply(client: RawClient, request: Request): Promise<ClientReply> {
  return eventually(`a final reply to ${request.type}`, async () => {
    const reply = await client.ask(request);
    return TRANSIENT.test(replyCode(reply)) ? null : reply;
  });
}

export async function finalReplyCode(client: RawClient, request: Request): Promise<string> {
  return replyCode(await finalReply(client, request));
}

export function replyTo(client: RawClient, requestId: number): Promise<ClientReply> {
  return client.until(() => client.replies.find((reply) => reply.requestId === requestId));
}

export function eventsOf({ replies }: RawClient): NodeEvent[] {
  return replies.flatMap((reply) => (reply.type === "StreamEvents" ? reply.events : []));
}
