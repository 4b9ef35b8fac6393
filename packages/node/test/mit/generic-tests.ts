import { KvGroup, type KvTest } from "./kv-group.ts";
import { test } from "./mit-test.ts";

type Condition = "unreliable" | "partitions" | "crashes" | "random keys";

/** By the test's name in the course. */
export type GenericTests = Record<string, [clients: number, servers: number, ...Condition[]]>;

/** Defines the course's GenericTest once for each row. */
export function genericTests(rows: GenericTests, more: Partial<KvTest> = {}): void {
  for (const [name, [clients, servers, ...conditions]] of Object.entries(rows)) {
    const setting = [`${clients} clients`, `${servers} servers`, ...conditions].join(", ");
    const faults = {
      isReliable: !conditions.includes("unreliable"),
      partitions: conditions.includes("partitions"),
      crashes: conditions.includes("crashes"),
      hasRandomKeys: conditions.includes("random keys"),
    };
    test(`${name}: ${setting}: the history is linearizable`, async (seed) => {
      await new KvGroup({ clients, servers, ...faults, ...more }, seed).runGenericTest();
    });
  }
}
