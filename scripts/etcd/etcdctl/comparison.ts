import { report, type Terminal } from "../../deploy/terminal.ts";
import type { DifferenceName } from "../differences.ts";

/** Lines of bash, whose output and exit code must be the same on both servers unless they `differ`. */
export type Step =
  | string
  | {
      readonly run: string;
      readonly differs: DifferenceName;
      /** What Quorate gives instead, after masking. */
      readonly quorate: RegExp;
    };

/**
 * `first N COMMAND` runs a command that never ends until it has printed N lines, and `lines N FILE`
 * waits for them. `id NAME` is a member's id.
 */
const FUNCTIONS = `
lines() { for _ in $(seq 600); do [ "$(wc -l <"$2")" -ge "$1" ] && return; sleep 0.1; done; }
first() { : >first.out; "\${@:2}" >first.out & lines "$1" first.out; kill $!; wait $! || true; head -n "$1" first.out; }
id() { etcdctl member list | grep "$1" | cut -d, -f1; }
exec 2>&1`;

/** Ids, addresses, times, and the counters of each server's own log. */
const MASKS: readonly (readonly [RegExp, string])[] = [
  [/^\{"level":.*\n/gmu, ""],
  [/\b(?:\d{15,20}|[\da-f]{13,16})\b/gu, "ID"],
  [/ +ID\b/gu, " ID"],
  [/https:/gu, "http:"],
  [/127\.0\.0\.1:\d+/gu, "ADDRESS"],
  [/"raft_term":\d+/gu, '"raft_term":N'],
  [/"RaftTerm" : \d+/gu, '"RaftTerm" : N'],
  [/remaining\(\d+s\)/gu, "remaining(TIME)"],
  [/took = \S+/gu, "took = TIME"],
];

export function stepScript(step: Step): string {
  return typeof step === "string" ? step : step.run;
}

async function runSteps(terminal: Terminal, steps: readonly Step[]): Promise<string[]> {
  const outputs: string[] = [];
  for (const step of steps) {
    const { code, stdout } = await terminal.try(`${FUNCTIONS}\n${stepScript(step)}`);
    const masked = MASKS.reduce((text, [pattern, mask]) => text.replace(pattern, mask), stdout);
    outputs.push(`${masked}exit ${code}`);
  }
  return outputs;
}

/** Runs the steps in both terminals. A listed difference that has disappeared fails too. */
export async function compare(
  what: string,
  steps: readonly Step[],
  terminals: { readonly etcd: Terminal; readonly quorate: Terminal },
): Promise<void> {
  const [etcdOutputs, quorateOutputs] = await Promise.all([
    runSteps(terminals.etcd, steps),
    runSteps(terminals.quorate, steps),
  ]);
  const failures = steps.flatMap((step, at) => {
    const [expected = "", actual = ""] = [etcdOutputs[at], quorateOutputs[at]];
    const isRight =
      typeof step === "string"
        ? actual === expected
        : actual !== expected && step.quorate.test(actual);
    return isRight
      ? []
      : [`$ ${stepScript(step)}\n--- etcd\n${expected}\n--- Quorate\n${actual}\n`];
  });
  if (failures.length > 0) throw new Error(`${what}:\n${failures.join("\n")}`);
  const differences = steps.filter((step) => typeof step !== "string");
  report("ok", `${what}: ${steps.length - differences.length} of ${steps.length} steps are equal`);
  const names = new Set(differences.map(({ differs }) => differs));
  if (names.size > 0) process.stdout.write(`  differs ${[...names].join(", ")}\n`);
}
