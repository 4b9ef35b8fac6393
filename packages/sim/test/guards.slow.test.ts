import { test } from "node:test";
import { simulateDiskFault } from "../src/guards/guard-run.ts";

const FACTOR = process.env["QUORATE_LONG_TESTS"] === "1" ? 10 : 1;

for (const [fault, seeds, promise] of [
  [
    "foreignFile",
    5,
    "a follower with a nearly full disk still completes a quorum when another member fails",
  ],
  ["smallDisks", 6, "disks that the store has outgrown recover after a delete and a compaction"],
  ["stuckMember", 4, "a member that cannot write to its disk blocks neither writes nor reads"],
  ["lostSnapshots", 5, "members whose snapshots are deleted write new ones and serve again"],
  ["slowSnapshots", 2, "small writes go on while a bulk load outpaces the snapshots"],
] as const) {
  test(`disk guards: ${promise}`, async () => {
    for (let seed = 1; seed <= seeds * FACTOR; seed++) {
      await simulateDiskFault(fault, seed).catch((cause: unknown) => {
        throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
      });
    }
  });
}
