import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";

import { checkFile } from "../../src/verify/history-check.ts";
import { LocalQuorate } from "./local-quorate.ts";

interface VerifyResult {
  readonly passed: boolean;
  readonly problems: readonly { readonly code: string; readonly text: string }[];
  readonly verdict: { readonly kind: string; readonly tier: string | null };
  readonly operations: { readonly ok: number; readonly unknown: number };
  readonly acknowledgedWrites: number;
  readonly history: string | null;
  readonly seed: number;
  readonly faults: readonly {
    readonly kind: string;
    readonly happened: boolean;
    readonly proof: string | null;
  }[];
}

interface Member {
  readonly process: string;
  readonly status: { readonly keyCount: string; readonly faults: readonly unknown[] };
}

/**
 * Asserts that the run left nothing behind: all nodes are running, no link is cut, and no key
 * remains.
 */
async function assertAsBefore(quorate: LocalQuorate): Promise<void> {
  await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
  const { members } = JSON.parse(await quorate.succeed("status", "-o", "json")) as {
    readonly members: readonly Member[];
  };
  for (const { process, status } of members) {
    assert.equal(process, "running");
    assert.deepEqual(status.faults, []);
    assert.equal(status.keyCount, "0");
  }
}

/**
 * Runs `verify` with every kind of fault. On a busy machine it repeats with longer runs, until each
 * fault has taken effect and enough writes were acknowledged.
 */
async function verifyLongEnough(quorate: LocalQuorate, history: string): Promise<VerifyResult> {
  const words = "verify --faults kill,pause,partition --clients 8 --seed 3 --rate 200 -o json";
  for (let seconds = 8; ; seconds *= 2) {
    const args = [...words.split(" "), "--duration", `${seconds}s`, "--history", history];
    const { stdout, stderr } = await quorate.run(args);
    assert.notEqual(stdout, "", stderr);
    const result = JSON.parse(stdout) as VerifyResult;
    // Retry only for problems that a longer run can fix. Any other problem is a real finding.
    const found = result.problems.filter(({ code }) => !["faultMissing", "tooFew"].includes(code));
    assert.deepEqual(found, [], stderr);
    const lacksFaults = result.problems.some(({ code }) => code === "faultMissing");
    const isLongEnough =
      !lacksFaults &&
      result.acknowledgedWrites > WRITES_MIN &&
      result.operations.ok > OPERATIONS_MIN;
    if (isLongEnough || seconds >= DURATION_MAX_S) {
      assert.deepEqual(result.problems, [], stderr);
      return result;
    }
    // A failed run keeps its keys and logs for inspection, even if it only had too few faults.
    await quorate.succeed("del", "", "--prefix", "-y", "--timeout", "20s");
    rmSync(join(quorate.stateHome, "quorate", "demo", "verify"), { recursive: true, force: true });
  }
}

const DURATION_MAX_S = 32;
const WRITES_MIN = 100;
const OPERATIONS_MIN = 500;

/** A history line whose outcome is ok. */
interface CompletedOperation {
  readonly call: number;
  readonly return: number;
  readonly outcome: string;
  readonly op: { readonly kind: string; readonly key: string; readonly value?: string };
  readonly result: { readonly revision?: number };
}

/**
 * The history with one read that was answered with a value that had been overwritten. Values are unique, so
 * nothing explains that. An absent key would not do: a put or delete beside the read explains it.
 */
function withStaleRead(lines: readonly string[]): string {
  const operations = lines.map((line) => JSON.parse(line) as CompletedOperation);
  const done = operations.filter(({ outcome }) => outcome === "ok");
  const puts = done.filter(({ op, result }) => op.kind === "put" && "created" in result);
  const after = (earlier: CompletedOperation) => (later: CompletedOperation) =>
    later.op.key === earlier.op.key && later.call > earlier.return;
  for (const old of puts) {
    const newer = puts.find(after(old));
    if (newer === undefined) continue;
    const read = done.filter(after(newer)).find(({ op }) => op.kind === "get");
    if (read === undefined) continue;
    const stale = { ...read, result: { value: old.op.value, revision: old.result.revision } };
    return operations.map((one) => `${JSON.stringify(one === read ? stale : one)}\n`).join("");
  }
  assert.fail("no key was read after it had been overwritten");
}

test("quorate verify runs against a real three-node cluster", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up();

  await context.test(
    "quorate verify: passes under kills, pauses and partitions, and leaves the cluster as it was",
    async () => {
      const history = join(quorate.stateHome, "history.ndjson");
      const result = await verifyLongEnough(quorate, history);
      assert.equal(result.passed, true);
      assert.equal(result.verdict.kind, "linearizable");
      for (const kind of ["kill", "pause", "partition"]) {
        const happened = result.faults.filter((fault) => fault.kind === kind && fault.happened);
        assert.ok(happened.length > 0, kind);
        assert.ok(happened.every(({ proof }) => proof !== null && proof !== ""));
      }
      assert.ok(result.acknowledgedWrites > WRITES_MIN, String(result.acknowledgedWrites));
      await assertAsBefore(quorate);
      assert.equal(existsSync(join(quorate.stateHome, "quorate", "demo", "verify")), false);

      const lines = readFileSync(history, "utf8").trimEnd().split("\n");
      assert.ok(lines.length > OPERATIONS_MIN);
      const tampered = join(quorate.stateHome, "tampered.ndjson");
      writeFileSync(tampered, withStaleRead(lines));
      const { kind } = await checkFile(tampered);
      assert.equal(kind, "violation");
    },
  );

  await context.test(
    "quorate verify: on a remote cluster, kill faults are refused and the supported faults are suggested",
    async () => {
      const endpoints = [0, 1, 2].map((at) => `127.0.0.1:${quorate.basePort + at}`).join(",");
      const args = ["--endpoints", endpoints, "verify", "--clients", "4", "--rate", "100"];
      const refused = await quorate.fail(1, ...args, "--faults", "kill,partition");
      assert.match(refused.stderr, /error: kill is not possible here/u);
      assert.match(
        refused.stderr,
        /try: {2}npx quorate --endpoints \S+ verify --faults partition/u,
      );
      // The cut takes half of the run, so on a busy machine the default rate would race the clock.
      const words = "--duration 3s --faults partition --min-rate 1 -o json".split(" ");
      const result = JSON.parse(await quorate.succeed(...args, ...words)) as VerifyResult;
      assert.ok(result.faults.some(({ happened }) => happened));
      await assertAsBefore(quorate);
    },
  );

  await context.test(
    "quorate verify: Ctrl-C undoes the injected faults, so that the cluster becomes healthy again",
    async () => {
      const child = quorate.spawn(
        "verify --duration 50s --faults kill,pause --clients 4 --rate 100".split(" "),
      );
      const { stderr } = child;
      assert.ok(stderr !== null);
      for await (const line of createInterface({ input: stderr })) {
        if (!/ s {2}(?:killed|paused) /u.test(line)) continue;
        child.kill("SIGINT");
        break;
      }
      const [code] = (await once(child, "close")) as [number | null];
      assert.equal(code, 130);
      await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
    },
  );
});

test("quorate verify: when an injected fault never takes effect, verification fails and the history and logs are kept", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const words = "verify --duration 150ms --faults kill --clients 2 --min-rate 0 -o json".split(" ");
  const { stdout } = await quorate.fail(8, ...words);
  const result = JSON.parse(stdout) as VerifyResult;
  assert.deepEqual(
    result.problems.map(({ code }) => code),
    ["faultMissing"],
  );
  assert.ok(result.history !== null && existsSync(result.history));
  assert.deepEqual(readdirSync(join(result.history, "..")).toSorted(), [
    "history.ndjson",
    "n1.log",
  ]);
  const refused = await quorate.fail(1, "verify", "--faults", "partition", "--duration", "1s");
  assert.match(refused.stderr, /partition is not possible here/u);
});
