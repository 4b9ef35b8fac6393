/*
 * The CPU time of the most expensive legal requests, each on the store that makes it worst. For an
 * entry that is applied in parts, it is the longest turn. A transaction also has its total, and the
 * leader's estimate as a share of the limit: above 100% it is refused. Arguments select stores by name.
 *
 *     node --conditions=@quorate/source scripts/measure/worst-requests.ts [STORE...]
 */
import "@quorate/testkit/private-environment";
import type { AccessChange, KeyRange, Operation, RangeSelection, Transaction } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { encodeCommand } from "../../packages/node/src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../packages/node/src/kv/commands/kv-command.ts";
import { NEWEST_LEVEL } from "../../packages/node/src/kv/primitives/features.ts";
import { KvStateMachine } from "../../packages/node/src/kv/kv-state-machine.ts";
import { WORK_BUDGET_PER_TURN } from "../../packages/node/src/ports/work.ts";

const NO_BYTES = new Uint8Array(0);
const ALL: KeyRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));
const keyAt = (at: number, length = 8): Uint8Array => Buffer.from(String(at).padStart(length, "0"));
const span = (from: number, to: number, length?: number): KeyRange => ({
  key: keyAt(from, length),
  rangeEnd: keyAt(to, length),
});
const scattered = (at: number): number => Math.imul(at, 0x9e3779b1) >>> 8;

function put(key: Uint8Array, value: Uint8Array = NO_BYTES, overrides = {}): Operation {
  return {
    kind: "put",
    key,
    value,
    lease: null,
    ignoreValue: false,
    ignoreLease: false,
    prevKv: false,
    ...overrides,
  };
}

function read(
  range: KeyRange,
  overrides: Partial<RangeSelection> = {},
): Operation & RangeSelection {
  const order = { sortOrder: "none", sortTarget: "key", revision: 0, limit: 0 } as const;
  const filters = {
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
  return {
    kind: "range",
    ...range,
    ...order,
    ...filters,
    keysOnly: false,
    countOnly: false,
    ...overrides,
  };
}

const remove = (range: KeyRange): Operation => ({ kind: "deleteRange", ...range, prevKv: false });

function nested(steps: readonly Operation[]): Transaction {
  if (steps.length <= 40) return { compare: [], success: steps, failure: [] };
  return nested(
    times(Math.ceil(steps.length / 40), (at) => ({
      kind: "txn",
      ...nested(steps.slice(40 * at, 40 * at + 40)),
    })),
  );
}

const txn = (steps: readonly Operation[]): KvCommand => ({
  kind: "txn",
  transaction: nested(steps),
});

function measureCpuMs(run: () => void): number {
  const before = process.threadCpuUsage();
  run();
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1000;
}

class Store {
  readonly machine = new KvStateMachine();
  #index = 0;

  constructor() {
    this.apply({ kind: "upgrade", level: NEWEST_LEVEL });
  }

  /** Applies an entry as the driver does. Returns the kind of its result, and its longest turn. */
  apply(
    command: KvCommand,
    clusterTimeMs = 0,
  ): { kind: string; longestMs: number; totalMs: number } {
    const { machine } = this;
    const data = encodeCommand(command, { clusterTimeMs, session: null });
    const entry = { index: ++this.#index, term: 1, kind: "command", data } as const;
    const outcome = { kind: "", longestMs: 0, totalMs: 0 };
    const turn = (): void => {
      for (
        const end = machine.work + WORK_BUDGET_PER_TURN;
        machine.work < end && outcome.kind === "";
      ) {
        if (!machine.prepare(entry)) outcome.kind = machine.apply(entry).kind;
      }
    };
    while (outcome.kind === "") {
      const turnMs = measureCpuMs(turn);
      outcome.longestMs = Math.max(outcome.longestMs, turnMs);
      outcome.totalMs += turnMs;
    }
    return outcome;
  }

  load(count: number, make: (at: number) => Operation, batch = 4000): void {
    for (let from = 0; from < count; from += batch) {
      this.apply(txn(times(Math.min(batch, count - from), (at) => make(from + at))));
    }
  }

  measure(name: string, action: KvCommand | (() => unknown), clusterTimeMs = 0): void {
    const work =
      typeof action !== "function" && action.kind === "txn"
        ? this.machine.workEstimate(WORK_BUDGET_PER_TURN).ofTransaction(action.transaction, null)
        : null;
    const { kind, longestMs, totalMs } =
      typeof action === "function"
        ? { kind: "", longestMs: measureCpuMs(action), totalMs: 0 }
        : this.apply(action, clusterTimeMs);
    const percent = (100 * (work ?? 0)) / LIMITS.transactionWork.value;
    const total = work === null ? "" : `; ${totalMs.toFixed(0)} ms in all, ${percent.toFixed(0)}%`;
    process.stdout.write(
      `${longestMs.toFixed(0).padStart(7)} ms  ${name}${kind === "refusal" ? " (refused)" : ""}${total}\n`,
    );
  }
}

function measureScans(store: Store, keys: number, length: number): void {
  const range = span(0, keys, length);
  const sorted = (sortTarget: RangeSelection["sortTarget"]): KvCommand =>
    txn([read(range, { sortOrder: "descend", sortTarget, limit: 1000, keysOnly: true })]);
  const compare = [{ ...range, target: "version", result: "greater", operand: 0 } as const];
  store.measure(`compare ${keys} keys`, { kind: "txn", transaction: { ...nested([]), compare } });
  for (const target of ["key", "mod", "value"] as const) {
    store.measure(`sort them by ${target}`, sorted(target));
  }
  store.measure("one part of a filtered read", () =>
    store.machine.readRange(read(range, { minModRevision: 1e9 })),
  );
  store.measure("delete 20,000", txn([remove(span(0, 20_000, length))]));
}

const STORES: Readonly<Record<string, (store: Store) => void>> = {
  million(store) {
    store.load(1_000_000, (at) => put(keyAt(at), keyAt(scattered(at))));
    measureScans(store, 100_000, 8);
    store.measure("return 8,000 records", txn([read(span(20_000, 28_000))]));
    store.measure("8,000 puts", txn(times(8000, (at) => put(keyAt(scattered(at))))));
    const mixed = times(9000, (at) =>
      at % 2 === 0 ? put(keyAt(2 * at)) : remove(span(2 * at, 2 * at + 1)),
    );
    store.measure("4,500 puts among 4,500 deletes", txn(mixed));
    for (let from = 0; from < 1_000_000; from += 15_000) {
      store.apply(txn([remove(span(from, from + 15_000))]));
    }
    const range = span(0, 1_000_000);
    store.measure("first read over a million deleted keys", txn([read(range)]));
    store.measure("128 such reads", txn(times(128, () => read(range))));
    store.measure("4,000 such reads", txn(times(4000, () => read(range))));
    store.measure(
      "10 reads at a revision before those keys",
      txn(times(10, () => read(range, { revision: 1, countOnly: true }))),
    );
    store.measure("compact", { kind: "compact", revision: store.machine.revision });
  },
  "long-keys"(store) {
    store.load(100_000, (at) => put(keyAt(at, 4096)), 300);
    measureScans(store, 100_000, 4096);
    store.apply({ kind: "compact", revision: store.machine.revision });
    store.measure(
      "delete 20,000 while others are freed",
      txn([remove(span(20_000, 40_000, 4096))]),
    );
  },
  "large-values"(store) {
    store.load(128, (at) => put(keyAt(at), new Uint8Array(1_000_000)), 1);
    const byValue = read(ALL, {
      sortOrder: "ascend",
      sortTarget: "value",
      limit: 1,
      keysOnly: true,
    });
    store.measure("sort 128 equal values of 1 MB, 10 times", txn(times(10, () => byValue)));
    store.measure(
      "128 puts that keep those values",
      txn(times(128, (at) => put(keyAt(at), NO_BYTES, { ignoreValue: true }))),
    );
  },
  history(store) {
    const change = {
      kind: "put",
      key: keyAt(0),
      value: NO_BYTES,
      session: null,
      clusterTimeMs: 0,
    } as const;
    for (let at = 0; at < 1000; at++) {
      store.apply({ kind: "changes", changes: times(1000, () => change) });
    }
    const old = times(4000, (at) =>
      read({ key: keyAt(0), rangeEnd: NO_BYTES }, { revision: 1 + (scattered(at) % 999_999) }),
    );
    store.measure("4,000 old reads of a key with a million versions", txn(old));
    store.measure("1,000 old events with previous values", () =>
      times(1000, (at) => store.machine.eventAt(at, true)),
    );
  },
  leases(store) {
    const idOf = (at: number): string => (at + 1).toString(16);
    for (let at = 0; at <= 99_999; at++) {
      store.apply({
        kind: "leaseGrant",
        leaseId: idOf(at),
        ttlMs: 2000 + (scattered(at) % 50_000),
      });
    }
    store.load(20_000, (at) => put(keyAt(scattered(at), 12), NO_BYTES, { lease: idOf(0) }));
    store.load(300_000, (at) => put(keyAt(at), NO_BYTES, { lease: idOf(1 + (at % 99_999)) }));
    store.measure("list 100,000 leases", () => store.machine.leases());
    store.measure("list a lease's 20,000 keys", () => store.machine.leaseKeys(idOf(0)));
    store.measure("revoke that lease", { kind: "leaseRevoke", leaseId: idOf(0) });
    store.measure(
      "expire all leases, with 300,000 keys",
      { kind: "maintain", compactRevision: 0, check: null },
      1e6,
    );
  },
  longLeaseKeys(store) {
    store.apply({ kind: "leaseGrant", leaseId: "1", ttlMs: 2000 });
    store.load(2_000_000, (at) => put(keyAt(at)));
    const keyOf = (at: number): Uint8Array =>
      Buffer.from(String(scattered(at)).padStart(4096, "x"));
    store.load(20_000, (at) => put(keyOf(at), NO_BYTES, { lease: "1" }), 120);
    store.measure("list a lease's 20,000 keys of 4 KiB, after 2 million others", () =>
      store.machine.leaseKeys("1"),
    );
  },
  access(store) {
    const accessBatch = (make: (at: number) => AccessChange): KvCommand => ({
      kind: "changeAccess",
      changes: times(1000, make),
    });
    store.apply(accessBatch((at) => ({ kind: "addUser", user: `u${at}`, password: null })));
    store.apply(accessBatch((at) => ({ kind: "addRole", role: `r${at}` })));
    const permit = (from: number): KvCommand =>
      accessBatch((at) => ({
        kind: "grantPermission",
        role: "r0",
        permission: { type: "read", key: keyAt(scattered(from + at), 256), rangeEnd: NO_BYTES },
      }));
    for (const from of [0, 1000, 2000]) store.apply(permit(from));
    store.measure("grant the last 1,000 of 4,000 permissions", permit(3000));
    for (let role = 0; role < 7; role++) {
      store.apply(accessBatch((at) => ({ kind: "grantRole", user: `u${at}`, role: `r${role}` })));
    }
    store.measure(
      "grant 1,000 roles to one user",
      accessBatch((at) => ({ kind: "grantRole", user: "u0", role: `r${at}` })),
    );
    const credential = { kind: "externalCertificate", serial: "1" } as const;
    store.measure("the rights of 1,000 users", () =>
      times(1000, (at) =>
        store.machine.access.rightsOf({ kind: "user", name: `u${at}`, credential }),
      ),
    );
    store.measure(
      "delete 1,000 roles",
      accessBatch((at) => ({ kind: "deleteRole", role: `r${999 - at}` })),
    );
  },
};

const names = process.argv.slice(2);
for (const [name, run] of Object.entries(STORES)) {
  if (names.length > 0 && !names.includes(name)) continue;
  process.stdout.write(`${name}\n`);
  run(new Store());
}
