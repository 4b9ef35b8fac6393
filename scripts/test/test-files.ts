import { readFileSync } from "node:fs";
import { glob } from "node:fs/promises";

/**
 * - `fast`: `npm test -- --fast`, and `npm test`.
 * - `main`: `npm test`.
 * - `slow`: `npm test -- --slow`, and `npm test -- --all` in CI.
 * - `proof`: plants bugs that the simulator and the fuzzer must find: `npm run prove -- bugs`.
 */
export type Tier = "fast" | "main" | "slow" | "proof";

/** The first row that matches a file's path gives its tier. Any other file is in `main`. */
const TIERS: readonly (readonly [RegExp, Tier])[] = [
  [/\/proof\//u, "proof"],
  [/\.slow\.test\.ts$/u, "slow"],
  // Real daemons are costly to start. These kill the leader, check durability and draw the dashboard.
  [/\/system\/(?:first-cluster|failover|durability)\.test\.ts$/u, "main"],
  [/\/system\//u, "slow"],
  [/^packages\/(?!node\/|sim\/)/u, "fast"],
  [/^packages\/node\/test\/(?:raft|paper|scenarios|driver|kv|service|transport|config)\//u, "fast"],
];

const TEST_FILES = ["packages/*/test/**/*.test.ts", "scripts/**/*.test.ts"];
/**
 * Matches code that changes process-wide state, measures state that other tests would affect, or
 * needs new threads.
 */
const OWN_PROCESS =
  /process\.(?:chdir|exit|memoryUsage|on)\(|process\.env\S* \??\??= |delete process\.env|once\("worker"|mock\.timers|countAllocations\(/u;

/** The test files of all tiers, as sorted paths from the root. */
export async function findTests(): Promise<string[]> {
  const files: string[] = [];
  for await (const file of glob(TEST_FILES, { exclude: ["**/node_modules/**"] })) files.push(file);
  return files.sort();
}

export function tierOf(file: string): Tier {
  return TIERS.find(([pattern]) => pattern.test(file))?.[1] ?? "main";
}

/** Whether the file starts real daemons. */
export function isSystemTest(file: string): boolean {
  return file.includes("/system/");
}

/** Whether the file cannot share a process with other test files. */
export function needsOwnProcess(file: string): boolean {
  return OWN_PROCESS.test(readFileSync(file, "utf8"));
}
