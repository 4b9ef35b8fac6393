import { SeededRandom } from "@quorate/wire/random";
import { ModelAdapter } from "./asked-store.ts";
import type { EtcdOperation } from "./operations.ts";
import { RandomKeyValues } from "./random-key-values.ts";
import { StoreAsEtcd } from "./store-as-etcd.ts";

/** Only a few ids, so that grants hit existing leases and other operations hit missing ones. */
const LEASES = [1, 2, 3, 0x7fff_ffff, 2 ** 53 - 1, -1, -7];
const MAX_TTL = 9_000_000_000;

/**
 * Generates operations that cover the whole model of etcd's store, including its errors. A seed
 * always gives the same operations. No lease expires within a day, and no two expire within 100
 * seconds of each other.
 */
export function randomOperations(seed: number, count: number): EtcdOperation[] {
  const random = new SeededRandom(`etcd operations ${seed}`);
  const model = new StoreAsEtcd(new ModelAdapter());
  const keyValues = new RandomKeyValues(random, model, LEASES);
  return Array.from({ length: count }, (_, at) => {
    const operation = random.chance(0.8)
      ? keyValues.request()
      : (compaction(random, model, keyValues) ?? leaseOperation(random, at));
    const answer = model.apply(operation);
    if (operation.kind === "compact" && !("error" in answer)) {
      keyValues.compactRevision = operation.revision;
    }
    return operation;
  });
}

function compaction(
  random: SeededRandom,
  model: StoreAsEtcd,
  { compactRevision }: RandomKeyValues,
): EtcdOperation | undefined {
  if (random.chance(0.8)) return undefined;
  const { revision } = model;
  const revisions = [
    revision,
    revision + 1,
    compactRevision,
    compactRevision + 1,
    // Often leaves much to read.
    random.between(compactRevision, compactRevision + Math.ceil((revision - compactRevision) / 4)),
  ];
  const physical = random.chance(0.5) ? { physical: true } : {};
  return { kind: "compact", revision: random.pick(revisions), ...physical };
}

function leaseOperation(random: SeededRandom, at: number): EtcdOperation {
  const id = random.pick(LEASES);
  switch (random.below(8)) {
    case 0:
    case 1: {
      const ttl = random.chance(0.1)
        ? MAX_TTL + 1 - at * 100 * random.below(2)
        : 100_000 + at * 100;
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
      return { kind: "leaseTimeToLive", id, ...(random.chance(0.8) ? { keys: true } : {}) };
  }
}
