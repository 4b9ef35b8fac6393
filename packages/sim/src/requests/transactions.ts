import type { Compare, CompareResult, Operation, PutOperation, Transaction } from "@quorate/wire";
import { expandGuardedWrite } from "@quorate/wire";
import { faultInRequest } from "@quorate/node/internal/sim/store/model-checks";
import { some, weighted } from "./complete.ts";
import type { RequestParts } from "./request-parts.ts";
import { NO_BYTES } from "./request-parts.ts";

/** Most random transactions change a key twice in a forbidden way, so they are drawn again. */
const ATTEMPTS_MAX = 8;

/**
 * Draws a transaction. Its steps are independent, so they meet in every way that validation allows:
 * one key may be deleted, put, read and deleted again in one revision.
 */
export function drawTransaction(parts: RequestParts): Transaction {
  const { random } = parts;
  if (random.chance(0.02)) return random.chance(0.5) ? widest(parts) : deepest(parts);
  const draw = random.chance(0.25) ? () => onOneKey(parts) : () => nested(parts, 3);
  let transaction = draw();
  if (random.chance(0.12)) return transaction;
  for (let left = ATTEMPTS_MAX; left > 0 && faultInRequest(transaction) !== null; left--) {
    transaction = draw();
  }
  return transaction;
}

/** Usually a transaction that the store applies directly, and otherwise one that it just cannot. */
export function drawConditionalWrite(parts: RequestParts): Transaction {
  const { random } = parts;
  const guarded = random.chance(0.4) ? drawGuardedWrite(parts) : null;
  if (guarded !== null) return guarded;
  const compare = random.chance(0.2) ? [] : [drawCompare(parts)];
  const oneKey = { key: compare[0]?.key ?? parts.key(), rangeEnd: NO_BYTES };
  const step = (): Operation => {
    const drawn = drawOperation(parts, 1);
    return random.chance(0.8) ? { ...drawn, ...oneKey } : drawn;
  };
  const count: Operation = { kind: "range", ...parts.selection(), ...oneKey, countOnly: true };
  const branch = (): Operation[] => {
    if (random.chance(0.7)) return [step()];
    return random.pick([[], [count, step()], [step(), step()]]);
  };
  return { compare, success: branch(), failure: branch() };
}

/** A transaction that has the compact encoding. Returns null if the flags do not suit the other fields. */
function drawGuardedWrite(parts: RequestParts): Transaction | null {
  const { random } = parts;
  const { key, value, lease } = drawPut(parts);
  const write = { flags: random.below(512), operand: random.below(3), key };
  return (
    expandGuardedWrite({ ...write, value, lease }) ??
    expandGuardedWrite({ ...write, value: NO_BYTES, lease: null })
  );
}

/** Among many keys, independent steps would rarely meet. */
function onOneKey(parts: RequestParts): Transaction {
  const { random } = parts;
  const key = parts.key();
  const others = Array.from({ length: random.between(1, 4) }, () => drawOperation(parts, 1));
  const success = random.shuffle([drawPut(parts), ...others]).map((step): Operation => {
    const aimed = { ...step, key };
    return random.chance(0.3) ? { kind: "txn", compare: [], success: [aimed], failure: [] } : aimed;
  });
  return { compare: [], success, failure: [] };
}

function nested(parts: RequestParts, depth: number): Transaction {
  const { random } = parts;
  return {
    compare: random.chance(0.5) ? [] : some(random, 2, () => drawCompare(parts)),
    success: some(random, 2 + depth, () => drawOperation(parts, depth)),
    failure: some(random, 2, () => drawOperation(parts, depth)),
  };
}

function widest(parts: RequestParts): Transaction {
  const length = parts.limits.operations + parts.random.below(2);
  const success = parts.random.shuffle(Array.from({ length }, (_, at) => `key-${at}`));
  const put = { ...drawPut(parts), value: Uint8Array.of(1), ignoreValue: false };
  const puts = success.map((key) => ({ ...put, key: new TextEncoder().encode(key) }));
  return { compare: [], success: puts, failure: [] };
}

function deepest(parts: RequestParts): Transaction {
  let transaction: Transaction = { compare: [], success: [drawPut(parts)], failure: [] };
  for (let left = parts.limits.operations - parts.random.below(2); left > 0; left--) {
    transaction = { compare: [], success: [{ kind: "txn", ...transaction }], failure: [] };
  }
  return transaction;
}

function drawOperation(parts: RequestParts, depth: number): Operation {
  const { random } = parts;
  const weights = { put: 5, deleteRange: 2, range: 2, txn: depth > 1 ? 1.5 : 0 };
  switch (weighted<Operation["kind"]>(random, weights)) {
    case "put":
      return drawPut(parts);
    case "deleteRange":
      return { kind: "deleteRange", ...parts.range(), prevKv: random.chance(0.4) };
    case "range":
      return { kind: "range", ...parts.selection() };
    case "txn":
      return { kind: "txn", ...nested(parts, depth - 1) };
  }
}

function drawPut(parts: RequestParts): PutOperation {
  const { random } = parts;
  const ignoreValue = random.chance(0.06);
  const ignoreLease = random.chance(0.06);
  const isContradictory = random.chance(0.2);
  return {
    kind: "put",
    key: parts.key(),
    value: ignoreValue && !isContradictory ? NO_BYTES : parts.value(),
    lease: (!ignoreLease || isContradictory) && random.chance(0.15) ? parts.lease() : null,
    ignoreValue,
    ignoreLease,
    prevKv: random.chance(0.4),
  };
}

/** The operand is usually what the key has now, so that conditions often hold. */
function drawCompare(parts: RequestParts): Compare {
  const { random } = parts;
  const range = random.chance(0.3) ? parts.range() : { key: parts.key(), rangeEnd: NO_BYTES };
  const found = random.chance(0.8) ? parts.store.recordOf(range.key) : null;
  const result = weighted<CompareResult>(random, { equal: 5, greater: 1, less: 1, notEqual: 1 });
  const targets = { version: 1, create: 1, mod: 1, value: 1, lease: 1 };
  const target = weighted<Compare["target"]>(random, targets);
  const other = parts.revisionOrZero(0.3);
  switch (target) {
    case "version":
      return { ...range, result, target, operand: found?.version ?? other };
    case "create":
      return { ...range, result, target, operand: found?.createRevision ?? other };
    case "mod":
      return { ...range, result, target, operand: found?.modRevision ?? other };
    case "value":
      return { ...range, result, target, operand: found?.value ?? NO_BYTES };
    case "lease": {
      const operand = random.chance(0.3) ? parts.lease() : (found?.lease ?? null);
      return { ...range, result, target, operand };
    }
  }
}
