import type { ClientReply, LogEntry } from "@quorate/wire";
import { encodeFrame } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { StoreRequest } from "../../../../sim/src/requests/request-generator.ts";
import type { StoreView } from "../../../../sim/src/requests/request-parts.ts";
import { RequestGenerator } from "../../../../sim/src/requests/request-generator.ts";
import type { StoreLevel } from "../../../src/kv/primitives/features.ts";
import type { KvStateMachine } from "../../../src/kv/kv-state-machine.ts";
import { DEFAULT_STORE_LIMITS } from "../../../src/kv/state/store-limits.ts";
import { Housekeeper } from "../../../src/maintenance/housekeeper.ts";
import type { Call } from "./store-node.ts";
import { StoreNode } from "./store-node.ts";
import { asLoggedAt, couldShareEntry, WritableAtEveryLevel } from "./earlier-logs.ts";

/** A step that every node runs identically: it applies an entry, or serves a read. */
export type Step = { readonly entry: LogEntry } | { readonly read: Call };

export interface GeneratedRun {
  readonly steps: readonly Step[];
  readonly replies: readonly ClientReply[];
}

export interface RunOptions {
  readonly requests: number;
  /** The level that the store ends at. Some runs begin at a lower one. */
  readonly level: StoreLevel;
  /** No run begins at a lower level. */
  readonly startsAtLevel?: boolean;
  /** Default: 300, because the longest values make a run several times slower. */
  readonly valueBytes?: number;
  /** The distance between the indexes of entries. By default a test can insert others. */
  readonly indexStep?: number;
  /** Leaves out the commands for an application. */
  readonly isStoreOnly?: boolean;
  readonly favorsConditionalWrites?: boolean;
}

const READS: ReadonlySet<StoreRequest["type"]> = new Set([
  "Get",
  "Range",
  "Watch",
  "LeaseTimeToLive",
  "Leases",
  "ReadAccess",
]);

/**
 * Sends generated requests to a leader, whose housekeeper meanwhile upgrades the store, begins
 * epochs, expires leases and compacts. Returns the log that results, with the reads in between.
 */
export function generateRun(random: SeededRandom, options: RunOptions): GeneratedRun {
  const { requests, level, valueBytes = 300, indexStep = 1000 } = options;
  const leader = new Leader(random.fork("leader"), indexStep);
  const generator = new RequestGenerator(random.fork("requests"), {
    store: viewOfStore(leader.node.store),
    keyCount: random.pick([1, 2, 4, 12]),
    limits: { valueBytes, operations: random.pick([24, 24, 24, 128]), allowsIncrements: true },
    favorsConditionalWrites: options.favorsConditionalWrites ?? false,
  });
  const replies: ClientReply[] = [];
  const onReply = (reply: ClientReply): void => {
    // Throws if a node could not send it.
    encodeFrame(reply);
    replies.push(reply);
    generator.observe(reply);
  };
  const upgradeAt =
    options.startsAtLevel === true || random.chance(0.6) ? 0 : random.below(requests / 2);
  leader.supportLevel(upgradeAt === 0 ? level : (random.between(1, level) as StoreLevel));
  let principal = generator.principal();
  for (let sent = 0; sent < requests; sent++) {
    if (sent === upgradeAt) leader.supportLevel(level);
    if (random.chance(0.2)) principal = generator.principal();
    const request = generator.next();
    const mayShareLogEntries = random.chance(0.8) && couldShareEntry(request, leader.level);
    const call = { request, principal, mayShareLogEntries };
    if (options.isStoreOnly === true && call.request.type === "Apply") continue;
    if (READS.has(call.request.type)) leader.steps.push({ read: call });
    leader.node.send(call, onReply);
    // Requests that are in flight together share entries, and are validated before any of them
    // takes effect.
    if (random.chance(0.6)) leader.commit(random.pick([0, 0, 0, 60, 60, 300, 1500]));
    if (random.chance(0.02)) leader.beginTerm();
  }
  leader.commit(0);
  return { steps: leader.steps, replies };
}

export function viewOfStore(store: KvStateMachine): StoreView {
  return {
    get revision() {
      return store.revision;
    },
    get compactRevision() {
      return store.compactRevision;
    },
    recordOf: (key) => {
      const found = store.get(key);
      return found === null ? null : { ...found, lease: null };
    },
  };
}

class Leader {
  readonly node: StoreNode;
  readonly steps: Step[] = [];
  readonly #random: SeededRandom;
  readonly #indexStep: number;
  readonly #housekeeper: Housekeeper;
  #servesEtcd: boolean;
  level: StoreLevel = 1;

  constructor(random: SeededRandom, indexStep: number) {
    const node = new StoreNode(random, undefined, WritableAtEveryLevel);
    this.node = node;
    this.#random = random;
    this.#indexStep = indexStep;
    this.#servesEtcd = random.chance(0.5);
    const { proposer, clusterClock, keyExpiry, store, clock, disk, roster } = node.parts;
    const historyBytes = random.pick([300, DEFAULT_STORE_LIMITS.historyBytes]);
    const config = { storeLimits: { ...DEFAULT_STORE_LIMITS, historyBytes } };
    roster.anyServesEtcd = () => this.#servesEtcd;
    this.#housekeeper = new Housekeeper({
      config,
      store,
      clock,
      random,
      proposer,
      clusterClock,
      keyExpiry,
      disk,
      roster,
    });
  }

  supportLevel(level: StoreLevel): void {
    this.commit(0);
    if (level <= this.level) return;
    this.level = level;
    this.node.parts.proposer.propose({ kind: "upgrade", level }, null, () => undefined);
    this.commit(0);
  }

  beginTerm(): void {
    const { view } = this.node;
    this.node.view = { ...view, currentTerm: view.currentTerm + 1 };
    this.#servesEtcd = this.#random.chance(0.5);
  }

  /** Lets time pass, and commits proposals until there are no more. */
  commit(durationMs: number): void {
    const { node } = this;
    node.clock.pass(durationMs);
    this.#housekeeper.onStep(node.view, node.view);
    for (let next = node.proposals.shift(); next !== undefined; next = node.proposals.shift()) {
      const place = { index: node.lastApplied + this.#indexStep, term: node.view.currentTerm };
      const data = asLoggedAt(this.level, next.data);
      if (data === null) {
        next.done({ kind: "notApplied", code: "notLeader", leaderId: null });
        continue;
      }
      const entry = { ...place, kind: "command", data } as const;
      this.steps.push({ entry });
      const result = node.apply(entry);
      next.done({ kind: "applied", ...place, result });
      this.#housekeeper.onApplied(entry, result);
      this.#housekeeper.onStep(node.view, node.view);
    }
  }
}
