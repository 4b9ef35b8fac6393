import { readFileSync } from "node:fs";
import { glob } from "node:fs/promises";

/** The test files, by how they run. */
export interface TestFiles {
  /** Without real nodes. Like the next ones they share a few processes: {@link needsOwnProcess}. */
  readonly unit: readonly string[];
  /** Real processes, which mostly wait: several at a time. */
  readonly system: readonly string[];
}

const EVERY = ["packages/*/test/**/*.test.ts", "scripts/**/*.test.ts"];
/** They show that the simulator and the fuzzer find bugs, and take minutes: npm run prove -- bugs. */
const PROOF = "/proof/";
const SYSTEM = "/system/";
/** What a test file says that changes its process for others, or measures what others leave there. */
const OWN_PROCESS =
  /process\.(?:chdir|exit|memoryUsage|on)\(|process\.env\S* \??\??= |delete process\.env|mock\.timers|countAllocations\(/u;
/** Seconds each: begun last, they would leave one core with nothing to do. */
const LONGEST = [
  // Units.
  "/test/sim/",
  "scripts/simulate/",
  "scripts/fuzz/",
  "/test/mit/",
  // Real processes.
  "scripts/chaos/system/",
  "system/power-cut",
  "system/membership",
  "system/dash",
  "system/verify",
  "system/up",
  "system/released",
];

/** Those that `isWanted`, each kind in the order in which it is run; proofs only in a long run. */
export async function findTests(
  isWanted: (file: string) => boolean,
  isLong: boolean,
): Promise<TestFiles> {
  const files: string[] = [];
  for await (const file of glob(EVERY, { exclude: ["**/node_modules/**"] })) {
    if (isWanted(file) && (isLong || !file.includes(PROOF))) files.push(file);
  }
  files.sort().sort((one, other) => rank(one) - rank(other));
  return {
    unit: files.filter((file) => !file.includes(SYSTEM)),
    system: files.filter((file) => file.includes(SYSTEM)),
  };
}

/** Whether the tests of this file would disturb others in the same process, or others them. */
export function needsOwnProcess(file: string): boolean {
  return OWN_PROCESS.test(readFileSync(file, "utf8"));
}

function rank(file: string): number {
  const at = LONGEST.findIndex((part) => file.includes(part));
  return at === -1 ? LONGEST.length : at;
}
