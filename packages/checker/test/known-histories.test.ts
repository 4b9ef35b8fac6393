import assert from "node:assert/strict";
import { test } from "node:test";

import { checkHistory, formatVerdict } from "@quorate/checker";
import type { HistoryHeader, Operation, Verdict, Violation } from "@quorate/checker";

/**
 * Parses a history with one `client call return operation` per line. `return` is `?` if the outcome
 * is unknown, and ends in `x` if the operation definitely failed. Operations: `get k v` (`-`:
 * absent), `put k v`, `del k`, `cas k old new ok|no`, and objects as JSON.
 */
function read(text: string): Operation[] {
  return text
    .trim()
    .split("\n")
    .map((line): Operation => {
      const [client = "", call = "", end = "", ...words] = line.trim().split(/\s+/u);
      const { op, result } = readWords(words);
      const base = { client, call: Number(call), op };
      if (end === "?") return { ...base, outcome: "info" } as Operation;
      if (end.endsWith("x")) {
        return { ...base, outcome: "fail", return: Number(end.slice(0, -1)) } as Operation;
      }
      return { ...base, outcome: "ok", return: Number(end), result } as Operation;
    });
}

function readWords(words: readonly string[]): { readonly op: object; readonly result: object } {
  const [kind = "", key = "", first = "", second = "", third = ""] = words;
  switch (kind) {
    case "get":
      return { op: { kind, key }, result: { value: first === "-" ? null : first } };
    case "put":
      return { op: { kind, key, value: first }, result: {} };
    case "del":
      return { op: { kind: "delete", key }, result: {} };
    case "cas": {
      const expect = first === "-" ? null : first;
      return { op: { kind, key, expect, value: second }, result: { applied: third === "ok" } };
    }
    default: {
      const [op, result] = JSON.parse(words.join(" ")) as [object, object];
      return { op, result };
    }
  }
}

function check(text: string, header: HistoryHeader = { history: 1 }): Verdict {
  return checkHistory({ header, operations: read(text) });
}

function violation(verdict: Verdict): Violation {
  assert.equal(verdict.kind, "violation", formatVerdict(verdict));
  return verdict as Violation;
}

interface KnownHistory {
  readonly name: string;
  readonly history: string;
  readonly isGood: boolean;
}

const KNOWN: readonly KnownHistory[] = [
  {
    name: "Herlihy & Wing 1990, register of H4: concurrent writes in either order",
    isGood: true,
    history: `
      A 0 10 put x 0
      B 5 15 put x 1
      A 20 25 get x 0
      A 26 30 get x 0`,
  },
  {
    name: "Herlihy & Wing 1990, register: the two readers order the writes differently",
    isGood: false,
    history: `
      A 0 10 put x 0
      B 5 15 put x 1
      A 20 25 get x 1
      C 26 30 get x 0`,
  },
  {
    name: "Herlihy & Wing 1990: a pending write that was seen has taken effect",
    isGood: true,
    history: `
      A 0 5 put x 0
      B 6 ? put x 1
      A 10 12 get x 1
      C 13 15 get x 1`,
  },
  {
    name: "Herlihy & Wing 1990: a read returns the old value after a pending write was already read",
    isGood: false,
    history: `
      A 0 5 put x 0
      B 6 ? put x 1
      A 10 12 get x 1
      C 13 15 get x 0`,
  },
  {
    name: "Gibbons & Korach 1997: forward zones that overlap",
    isGood: false,
    history: `
      A 0 5 put x 1
      B 3 8 put x 2
      C 10 12 get x 1
      D 13 15 get x 2
      C 16 18 get x 1`,
  },
  {
    name: "Gibbons & Korach 1997: a backward zone within a forward one",
    isGood: false,
    history: `
      A 0 5 put x 1
      B 7 9 put x 2
      C 11 14 get x 1`,
  },
  {
    name: "Gibbons & Korach 1997: a backward zone that only partly overlaps a forward zone",
    isGood: true,
    history: `
      A 0 5 put x 1
      B 4 9 put x 2
      C 11 14 get x 1`,
  },
  {
    name: "Gibbons & Korach 1997: a read that ends before its write begins",
    isGood: false,
    history: `
      A 0 5 put x 1
      C 6 7 get x 2
      B 8 9 put x 2`,
  },
  {
    name: "stale read: a follower that missed the last write",
    isGood: false,
    history: `
      A 0 5 put x old
      A 6 9 put x new
      B 10 12 get x old`,
  },
  {
    name: "stale read: a key is reported absent after its write was acknowledged",
    isGood: false,
    history: `
      A 0 5 put x 1
      B 6 7 get x -`,
  },
  {
    name: "non-monotonic reads: new, then old, while the write is under way",
    isGood: false,
    history: `
      A 0 5 put x old
      A 6 90 put x new
      B 10 20 get x new
      C 30 40 get x old`,
  },
  {
    name: "lost update: both compare-and-sets from one value succeed",
    isGood: false,
    history: `
      A 0 5 put x 0
      A 6 20 cas x 0 1 ok
      B 7 21 cas x 0 2 ok`,
  },
  {
    name: "compare-and-set: one of two concurrent calls wins, and the loser reads the winner's value",
    isGood: true,
    history: `
      A 0 5 put x 0
      A 6 20 cas x 0 1 ok
      B 7 21 cas x 0 2 no
      B 22 25 get x 1`,
  },
  {
    name: "a compare-and-set fails although the key has the expected value throughout",
    isGood: false,
    history: `
      A 0 5 put x 0
      B 7 21 cas x 0 2 no
      B 22 25 get x 0`,
  },
  {
    name: "a read sees the result of two chained compare-and-sets with unknown outcomes",
    isGood: true,
    history: `
      A 0 5 put x 0
      B 7 ? cas x 0 1
      C 9 ? cas x 1 2
      A 30 35 get x 2`,
  },
  {
    name: "a read returns the value of a write that definitely failed",
    isGood: false,
    history: `
      A 0 5 put x 1
      B 6 9x put x 2
      C 10 12 get x 2`,
  },
  {
    name: "a write with an unknown outcome takes effect long after its call",
    isGood: true,
    history: `
      A 0 ? put x late
      B 5 9 put x 1
      C 10 12 get x 1
      C 20 22 get x late`,
  },
  {
    name: "a write with an unknown outcome takes effect twice",
    isGood: false,
    history: `
      A 0 ? put x late
      C 10 12 get x late
      B 13 15 put x 1
      C 16 18 get x 1
      C 20 22 get x late`,
  },
  {
    name: "a deleted key reappears in a later read",
    isGood: false,
    history: `
      A 0 5 put x 1
      A 6 9 del x
      B 10 12 get x -
      C 13 15 get x 1`,
  },
  {
    name: "porcupine kv: gets concurrent with a put return the old or the new value",
    isGood: true,
    history: `
      A 0 5 put x 1
      B 6 30 put x 2
      C 7 12 get x 1
      D 8 20 get x 2
      C 21 25 get x 2`,
  },
  {
    name: "porcupine kv: two independent keys, each with a valid history (locality)",
    isGood: true,
    history: `
      A 0 10 put x 1
      B 0 10 put y 1
      C 1 9 get x 1
      C 11 20 get y 1
      D 1 9 get y -
      D 11 20 get x 1`,
  },
  {
    name: "Jepsen register: a read returns the old value after a cas has completed",
    isGood: false,
    history: `
      A 0 5 put x 3
      B 6 9 cas x 3 4 ok
      C 7 8 get x 3
      A 10 12 get x 4
      C 13 14 get x 3`,
  },
  {
    name: "Jepsen register: a read returns an earlier value that was written again",
    isGood: true,
    history: `
      A 0 5 put x 3
      B 6 9 put x 4
      A 10 12 get x 4
      B 13 15 put x 3
      C 16 18 get x 3`,
  },
  {
    name: "write skew: both transactions saw the other's key unset",
    isGood: false,
    history: `
      A 0 10 [{"kind":"txn","compares":[{"key":"x","value":null}],"success":[{"kind":"put","key":"y","value":"1"}],"failure":[]},{"succeeded":true}]
      B 0 10 [{"kind":"txn","compares":[{"key":"y","value":null}],"success":[{"kind":"put","key":"x","value":"1"}],"failure":[]},{"succeeded":true}]`,
  },
  {
    name: "only one of two conflicting transactions succeeds",
    isGood: true,
    history: `
      A 0 10 [{"kind":"txn","compares":[{"key":"x","value":null}],"success":[{"kind":"put","key":"y","value":"1"}],"failure":[]},{"succeeded":true}]
      B 0 10 [{"kind":"txn","compares":[{"key":"y","value":null}],"success":[{"kind":"put","key":"x","value":"1"}],"failure":[]},{"succeeded":false}]`,
  },
  {
    name: "fractured read: half of a transaction is seen",
    isGood: false,
    history: `
      A 0 10 [{"kind":"txn","compares":[],"success":[{"kind":"put","key":"x","value":"1"},{"kind":"put","key":"y","value":"1"}],"failure":[]},{"succeeded":true}]
      B 20 30 [{"kind":"txn","compares":[],"success":[{"kind":"get","key":"x"},{"kind":"get","key":"y"}],"failure":[]},{"succeeded":true,"results":[{"value":"1"},{"value":null}]}]`,
  },
  {
    name: "a range read omits a key that existed throughout the read",
    isGood: false,
    history: `
      A 0 10 put a 1
      A 11 20 put b 1
      B 21 30 [{"kind":"range","from":"a","to":"c"},{"entries":[{"key":"b","value":"1"}]}]`,
  },
  {
    name: "a range read returns two keys that never existed at the same time",
    isGood: false,
    history: `
      A 0 10 put a 1
      A 11 20 del a
      A 21 30 put b 1
      B 5 40 [{"kind":"range","from":"a","to":null},{"entries":[{"key":"a","value":"1"},{"key":"b","value":"1"}]}]`,
  },
  {
    name: "a range read omits the keys beyond its limit",
    isGood: true,
    history: `
      A 0 10 put a 1
      A 11 20 put b 1
      B 21 30 [{"kind":"range","from":"a","to":null,"limit":1},{"entries":[{"key":"a","value":"1"}]}]`,
  },
  {
    name: "a range read returns keys out of order",
    isGood: false,
    history: `
      A 0 10 put a 1
      A 11 20 put b 1
      B 21 30 [{"kind":"range","from":"a","to":null},{"entries":[{"key":"b","value":"1"},{"key":"a","value":"1"}]}]`,
  },
  {
    name: "a conditional put succeeds with an outdated revision",
    isGood: false,
    history: `
      A 0 5 [{"kind":"put","key":"x","value":"1"},{"revision":1}]
      A 6 9 [{"kind":"put","key":"x","value":"2"},{"revision":2}]
      B 10 15 [{"kind":"put","key":"x","value":"3","ifRevision":1},{"revision":3}]`,
  },
  {
    name: "a read returns the current value with the revision of an earlier write",
    isGood: false,
    history: `
      A 0 5 [{"kind":"put","key":"x","value":"1"},{"revision":1}]
      A 6 9 [{"kind":"put","key":"x","value":"1"},{"revision":2}]
      B 10 15 [{"kind":"get","key":"x"},{"value":"1","revision":1}]`,
  },
];

const EXPECTED_REPORT = `not linearizable: key x (shown by value lifetimes)
No order of these 3 operations respects real time and explains every result. The longest valid order is: put x = old → ok; get x → new. At that point x holds new. C's get x → old cannot be ordered.

     client  operation         call  return
  A  A       put x = old → ok     0       5  ├────┤
  ·  A       put x = new → ok     6      90            ├────────────────────────┤
  B  B       get x → new         10      20                 ├────┤
✗ C  C       get x → old         30      40                           ├────┤
· wrote a value that is read here; the violation holds wherever this write is ordered`;

for (const { name, history, isGood } of KNOWN) {
  test(`${isGood ? "linearizable" : "a violation"}: ${name}`, () => {
    const verdict = check(history);
    assert.equal(verdict.kind, isGood ? "linearizable" : "violation", formatVerdict(verdict));
  });
}

test("violation report: a stale read in a long history is narrowed to at most three operations", () => {
  const quiet = Array.from({ length: 200 }, (_, at) => `A ${at * 10} ${at * 10 + 5} put x v${at}`);
  const reads = Array.from(
    { length: 200 },
    (_, at) => `B ${at * 10 + 6} ${at * 10 + 9} get x v${at === 150 ? 140 : at}`,
  );
  const found = violation(check([...quiet, ...reads].join("\n")));
  assert.ok(found.window.length <= 3, formatVerdict(found));
  const { culprit } = found;
  assert.ok(culprit?.op.kind === "get" && found.window.includes(culprit));
  assert.equal(culprit.call, 1506);
});

test("violation report: draws a timeline of only the operations involved in the contradiction", () => {
  const verdict = check(`
    A 0 5 put x old
    A 6 90 put x new
    B 10 20 get x new
    C 30 40 get x old
    D 12 41 get x new`);
  assert.equal(formatVerdict(verdict), EXPECTED_REPORT);
});

test("the checker explains why a history cannot be checked", () => {
  const reasons = [
    ["A 0 ? put x 1", "empty"],
    ["A 0 9 put x 1\nA 5 12 put x 2", "overlap"],
    ["A 0 9 get x 1\nB 5 12 put x 2", "dirtyStart"],
  ] as const;
  for (const [history, reason] of reasons) {
    const verdict = check(history);
    assert.ok(verdict.kind === "void" && verdict.reason === reason, formatVerdict(verdict));
  }
});

test("the linearizability checker orders writes that share a log index by their revisions", () => {
  const told = [
    ["A 0 9 put x 1", 6, 2],
    ["B 0 9 put x 2", 6, 1],
    ["C 20 29 get x 1", 6, 2],
  ] as const;
  const operations = told.flatMap(([line, index, revision]) =>
    read(line).map((operation) => {
      const result = operation.outcome === "ok" ? { ...operation.result, revision } : {};
      return { ...operation, index, result } as Operation;
    }),
  );
  const history = { header: { history: 1 as const }, operations };
  const verdict = checkHistory(history);
  assert.ok(verdict.kind === "linearizable", formatVerdict(verdict));
  const twice = {
    header: { history: 1 as const },
    operations: [...operations, ...operations.slice(0, 1)],
  };
  const same = checkHistory(twice);
  assert.ok(same.kind === "void", formatVerdict(same));
});

test("the checker rejects a history with two writes at the same log index, unless it is told to ignore log indexes", () => {
  const operations = read("A 0 9 put x 1\nB 0 9 put y 1").map(
    (operation) => ({ ...operation, index: 7 }) as Operation,
  );
  const verdict = checkHistory({ header: { history: 1 }, operations });
  assert.ok(verdict.kind === "void" && verdict.reason === "duplicate");
  const { kind } = checkHistory({ header: { history: 1 }, operations }, { usePositions: false });
  assert.equal(kind, "linearizable");
});

test("the linearizability checker takes the keys' initial values from the history's header", () => {
  const header: HistoryHeader = { history: 1, initial: [{ key: "x", value: "0", revision: 4 }] };
  assert.equal(
    check("A 0 9 get x 0\nA 10 12 put x 1\nA 13 15 get x 1", header).kind,
    "linearizable",
  );
  violation(check("A 0 9 put x 1\nA 10 12 get x 0", header));
  violation(check("A 0 9 get x -", header));
});

test("the linearizability checker reports log indexes that contradict the real-time order of the operations", () => {
  const [first, second] = read("A 0 9 put x 1\nA 10 19 put y 1");
  const operations = [
    { ...first, index: 5 },
    { ...second, index: 4 },
  ] as Operation[];
  const verdict = violation(checkHistory({ header: { history: 1 }, operations }));
  assert.equal(verdict.problem, "positionAgainstTime");
  assert.match(verdict.explanation, /log position is 5, which comes after 4/u);
  const { kind } = checkHistory({ header: { history: 1 }, operations }, { usePositions: false });
  assert.equal(kind, "linearizable");
});

test("linearizability checker: when the order given by log indexes is not valid, another algorithm is tried", () => {
  const operations = read("A 0 20 put x 1\nB 1 20 put x 2\nC 21 25 get x 1").map(
    (operation, at) => ({ ...operation, index: [1, 2, 2][at] }) as Operation,
  );
  const verdict = checkHistory({ header: { history: 1 }, operations });
  assert.ok(verdict.kind === "linearizable" && verdict.tier === "zones", formatVerdict(verdict));
});

test("a search that exceeds its step limit returns unknown and names the undecided key", () => {
  const writers = Array.from({ length: 9 }, (_, at) => `W${at} 0 100 cas x v${at} v${at + 1} ok`);
  const verdict = check([...writers, "A 0 100 put x v0"].join("\n"));
  assert.equal(verdict.kind, "linearizable");
  const history = read(writers.join("\n"));
  const limited = checkHistory({ header: { history: 1 }, operations: history }, { stepsMax: 1 });
  assert.equal(limited.kind, "violation", "a value that nobody wrote needs no search");
  const open = read([...writers, "A 0 100 put x v0", "B 101 105 get x v3"].join("\n"));
  const stopped = checkHistory({ header: { history: 1 }, operations: open }, { stepsMax: 5 });
  assert.ok(stopped.kind === "unknown" && stopped.why === "steps", formatVerdict(stopped));
  assert.deepEqual(stopped.keys, ["x"]);
});

test("the checker's time budget is measured with the injected clock", () => {
  const writers = Array.from({ length: 9 }, (_, at) => `W${at} 0 100 cas x v${at} v${at + 1} ok`);
  const operations = read([...writers, "A 0 100 put x v0"].join("\n"));
  let now = 0;
  const options = { budgetMs: 10, now: () => (now += 20) };
  const verdict = checkHistory({ header: { history: 1 }, operations }, options);
  assert.ok(verdict.kind === "unknown" && verdict.why === "time", formatVerdict(verdict));
});

test("linearizability checker: orders operations by revision when their log indexes give the wrong order", () => {
  const operations = read(`
    A 0 9 [{"kind":"put","key":"x","value":"1"},{"revision":1}]
    B 10 19 [{"kind":"delete","key":"x"},{"revision":2,"deleted":true}]
    C 20 60 [{"kind":"put","key":"x","value":"2"},{"revision":3,"created":true}]
    D 21 29 [{"kind":"put","key":"x","value":"3"},{"revision":4,"created":false}]
    E 40 49 [{"kind":"get","key":"x"},{"value":"3","revision":4}]
    F 61 69 [{"kind":"get","key":"x"},{"value":"3","revision":4}]
    G 70 79 [{"kind":"delete","key":"x","ifRevision":3},{"applied":false}]
    H 80 89 [{"kind":"delete","key":"x"},{"revision":5,"deleted":true}]
    I 90 99 [{"kind":"delete","key":"x"},{"revision":5,"deleted":false}]`);
  const indexes = [1, 2, 5, 4, 4, 5, undefined, 6, 7];
  const positioned = operations.map((operation, at) => {
    const index = indexes[at];
    return index === undefined ? operation : ({ ...operation, index } as Operation);
  });
  const verdict = checkHistory({ header: { history: 1 }, operations: positioned });
  assert.ok(verdict.kind === "linearizable" && verdict.tier === "witness", formatVerdict(verdict));
});

test("when the linearizability checker gives up, it replays the operations in log order and reports the first that fails", () => {
  const writers = Array.from({ length: 9 }, (_, at) => `W${at} 0 100 cas x v${at} v${at + 1} ok`);
  const operations = read([...writers, "A 0 100 put x v0"].join("\n")).map(
    (operation, at) => ({ ...operation, index: at + 1 }) as Operation,
  );
  const verdict = checkHistory({ header: { history: 1 }, operations }, { stepsMax: 2 });
  assert.equal(verdict.kind, "unknown", formatVerdict(verdict));
  assert.match(formatVerdict(verdict), /first fails at W0's "cas x: v0 to v1 → ok" at 0\./u);
});
