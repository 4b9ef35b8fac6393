import assert from "node:assert/strict";
import { test } from "node:test";
import type { AccessChange, ClientReply, LeaseId, Principal } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { type Proposal, StoreNode } from "../kv/generated/store-node.ts";
import { unconditional, first, keyAt, NO_BYTES, put } from "../limits/operations.ts";

const TTL_MS = 5000;
const START_MS = 100_000;
const ADMIN: Principal = { kind: "admin" };
const TICK: KvCommand = { kind: "maintain", compactRevision: 0, check: null };

/** A leader with the leases 1 and 2, whose log is committed and applied only when the test says so. */
class Leader {
  readonly node = new StoreNode({ below: () => 0 });
  /** The TTL or error code of each reply, with its lease. */
  readonly replies: string[] = [];
  readonly #done = new Map<number, Proposal["done"]>();

  constructor() {
    this.append({ kind: "upgrade", level: NEWEST_LEVEL });
    for (const leaseId of ["1", "2"]) this.append({ kind: "leaseGrant", leaseId, ttlMs: TTL_MS });
    this.applyAll();
    const { proposals } = this.node;
    proposals.push = (...added) => {
      for (const { data, done } of added) this.#done.set(this.#append(data), done);
      return 0;
    };
  }

  append(command: KvCommand, clusterTimeMs = START_MS, principal: Principal = ADMIN): void {
    this.#append(encodeCommand(command, { clusterTimeMs, session: null, principal }));
  }

  renew(leaseIds: readonly LeaseId[], principal: Principal = ADMIN): void {
    for (const leaseId of leaseIds) {
      const request = { type: "LeaseKeepAlive", requestId: 1, leaseId } as const;
      this.node.send({ request, principal, mayShareLogEntries: false }, (reply: ClientReply) => {
        const code = reply.type === "ErrorReply" ? reply.code : reply.type;
        this.replies.push(`${leaseId}: ${reply.type === "LeaseReply" ? reply.ttlMs : code}`);
      });
    }
    this.node.clock.pass(200);
  }

  /** Returns the replies that were sent meanwhile. */
  commit(index = this.node.log.size): string[] {
    this.node.router.onStep(index);
    return this.replies.splice(0);
  }

  applyAll(): string[] {
    const { node } = this;
    for (const entry of [...node.log.values()].slice(node.lastApplied)) {
      const { index, term } = entry;
      const result = node.apply(entry);
      this.#done.get(index)?.({ kind: "applied", index, term, result });
    }
    return this.replies.splice(0);
  }

  #append(data: Uint8Array): number {
    const { node } = this;
    const index = node.log.size + 1;
    node.log.set(index, { index, term: 1, kind: "command", data });
    node.view = { ...node.view, lastLogIndex: index };
    return index;
  }
}

test("lease keep-alive: the leader replies as soon as the renewal commits, before applying it", () => {
  const leader = new Leader();
  leader.append(TICK);
  leader.renew(["1", "2"]);
  assert.deepEqual(leader.commit(leader.node.log.size - 1), []);
  assert.deepEqual(leader.commit(), ["1: 5000", "2: 5000"]);
  assert.deepEqual(leader.applyAll(), []);
});

test("lease keep-alive: the leader does not confirm a renewal if an unapplied entry ends the lease", () => {
  const leader = new Leader();
  leader.append({ kind: "leaseRevoke", leaseId: "1" });
  leader.renew(["1", "2"]);
  assert.deepEqual([leader.commit(), leader.applyAll()], [["2: 5000"], ["1: 0"]]);
  // The renewal itself has an earlier timestamp, as after an outage.
  leader.append(TICK, START_MS + 2 * TTL_MS);
  leader.renew(["2"]);
  assert.deepEqual([leader.commit(), leader.applyAll()], [[], ["2: 0"]]);
});

test("lease keep-alive: a renewal is not acknowledged if another leader overwrites its log entry", () => {
  const leader = new Leader();
  leader.append(TICK);
  leader.renew(["1"]);
  const { log } = leader.node;
  log.set(log.size, { ...(log.get(log.size) ?? assert.fail()), term: 2 });
  assert.deepEqual(leader.commit(), []);
});

test("lease keep-alive: the leader delays its reply if a pending entry may revoke the user's permission", () => {
  const leader = new Leader();
  const change = (...changes: AccessChange[]): void =>
    leader.append({ kind: "changeAccess", changes });
  const permission = { type: "readwrite", ...first("ann", 9) } as const;
  change(
    { kind: "addUser", user: "ann", password: null },
    { kind: "addRole", role: "ann" },
    { kind: "grantPermission", role: "ann", permission },
    { kind: "grantRole", user: "ann", role: "ann" },
    { kind: "requireTls" },
    { kind: "enableAuth" },
  );
  leader.applyAll();
  const credential = { kind: "externalCertificate", serial: "01" } as const;
  const ann: Principal = { kind: "user", name: "ann", credential };
  leader.append({ kind: "leaseGrant", leaseId: "3", ttlMs: TTL_MS }, START_MS, ann);
  const attach = (key: Uint8Array): void =>
    leader.append({ kind: "txn", transaction: unconditional(put(key, NO_BYTES, { lease: "1" })) });
  attach(keyAt("ann", 0));
  leader.applyAll();
  attach(keyAt("other", 0));
  leader.renew(["1", "3"], ann);
  assert.deepEqual([leader.commit(), leader.applyAll()], [["3: 5000"], ["1: permissionDenied"]]);
  change({ kind: "deleteUser", user: "ann" });
  leader.renew(["3"], ann);
  assert.deepEqual([leader.commit(), leader.applyAll()], [[], ["3: unauthenticated"]]);
});

test("lease keep-alive: the leader's reply is the same whether it is sent before or after the committed renewal is applied", () => {
  const run = (seed: number, isEarly: boolean): { all: string[][]; early: number } => {
    const [random, leader] = [new SeededRandom(`${seed}`), new Leader()];
    const [all, anyLease] = [[] as string[][], (): LeaseId => String(1 + random.below(3))];
    let early = 0;
    for (let round = 0; round < 10; round++) {
      const replies: string[] = [];
      for (let step = 0; step < 6; step++) {
        const commands: KvCommand[] = [
          TICK,
          { kind: "leaseRevoke", leaseId: anyLease() },
          { kind: "leaseGrant", leaseId: anyLease(), ttlMs: TTL_MS + random.below(1000) },
        ];
        const timeMs = leader.node.store.clusterTimeMs + random.below(6000) - 2000;
        leader.append(commands[random.below(3)] ?? TICK, timeMs);
        leader.renew([anyLease()]);
        if (isEarly) replies.push(...leader.commit());
      }
      early += replies.length;
      all.push([...replies, ...leader.applyAll()].toSorted());
    }
    return { all, early };
  };
  let early = 0;
  for (let seed = 1; seed <= 30; seed++) {
    const result = run(seed, true);
    assert.deepEqual(result.all, run(seed, false).all, `seed ${seed}`);
    early += result.early;
  }
  assert.ok(early > 100, `${early}`);
});
