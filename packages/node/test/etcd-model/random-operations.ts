import { SeededRandom } from "@quorate/wire/random";
import { AskedModel } from "./asked-store.ts";
import type { EtcdOperation } from "./operations.ts";
import { RandomKeyValues } from "./random-key-values.ts";
import { StoreAsEtcd } from "./store-as-etcd.ts";

/** Few, so that grants meet leases that exist, and others meet some that do not. */
const LEASES = [1, 2, 3, 0x7fff_ffff, 2 ** 53 - 1, -1, -7];
const MAX_TTL = 9_000_000_000;

/**
 * Operations that meet all that the model of etcd's store knows, errors too. A seed always gives the same
 * ones. No lease ends by itself within a day, and no two end within 100 seconds of each other.
 */
export function randomOperations(seed: number, count: number): EtcdOperation[] {
  const dice = new SeededRandom(`etcd operations ${seed}`);
  const model = new StoreAsEtcd(new AskedModel());
  const keyValues = new RandomKeyValues(dice, model, LEASES);
  return Array.from({ length: count }, (_, at) => {
    const operation = dice.chance(0.8)
      ? keyValues.request()
      : (compaction(dice, model, keyValues) ?? leaseOperation(dice, at));
    const answer = model.apply(operation);
    if (operation.kind === "compact" && !("error" in answer)) {
      keyValues.compactRevision = operation.revision;
    }
    return operation;
  });
}

function compaction(
  dice: SeededRandom,
  model: StoreAsEtcd,
  { compactRevision }: RandomKeyValues,
): EtcdOperation | undefined {
  if (dice.chance(0.8)) return undefined;
  const { revision } = model;
  const revisions = [
    revision,
    revision + 1,
    compactRevision,
    compactRevision + 1,
    // Often leaves much to read.
    dice.between(compactRevision, compactRevision + Math.ceil((revision - compactRevision) / 4)),
  ];
  const physical = dice.chance(0.5) ? { physical: true } : {};
  return { kind: "compact", revision: dice.pick(revisions), ...physical };
}

function leaseOperation(dice: SeededRandom, at: number): EtcdOperation {
  const id = dice.pick(LEASES);
  switch (dice.below(8)) {
    case 0:
    case 1: {
      const ttl = dice.chance(0.1) ? MAX_TTL + 1 - at * 100 * dice.below(2) : 100_000 + at * 100;
      return { kind: "leaseGrant", id, ttl };
    }
    case 2:
    case 3:
      return { kind: "leaseRevoke", id };
    case 4:
      return { kind: "leaseKeepAlive", id };
    case 5:
      return { kind: "leaseLeases" };
    default:
      return { kind: "leaseTimeToLive", id, ...(dice.chance(0.8) ? { keys: true } : {}) };
  }
}
