import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { Campaign, CANARIES } from "@quorate/sim";
import { script } from "../../terminal/run-script.ts";

const { run } = script("simulate");

interface Failed {
  readonly seed: number;
  readonly invariant: string;
  readonly lastEvents: readonly string[];
  readonly replay: string;
}

test("simulate: --json prints one summary for several seeds run on several threads", async () => {
  const { stdout, stderr, code } = await run("--seeds", "6", "--workers", "2", "--json");
  assert.equal(stderr, "", "no progress off a terminal");
  assert.equal(code, 0, stdout);
  const result = JSON.parse(stdout) as Record<string, unknown>;
  assert.equal(result["ok"], true);
  assert.equal(result["seeds"], 6);
  assert.equal(result["pairs"], 2);
  assert.deepEqual(result["unequalSeeds"], []);
  assert.deepEqual(result["failures"], []);
  assert.equal(result["canaries"], CANARIES.length);
  assert.deepEqual(result["blind"], []);
  assert.ok(Number(result["simulatedHoursPerCoreHour"]) > 0);
  const campaign = new Campaign();
  for (let seed = 1; seed <= 6; seed++) await campaign.run(seed);
  assert.equal(result["events"], campaign.eventCount, "threads change nothing about a seed");
});

test("simulate: a planted bug fails the run, and --shrink finds a smaller run with the same violation", async () => {
  const { stdout, stderr, code } = await run("--canary", "--seeds", "8", "--shrink", "--json");
  assert.equal(code, 1);
  removeSaved(stdout);
  assert.match(stderr, /seed \d+ broke "/u);
  const result = JSON.parse(stdout) as {
    readonly ok: boolean;
    readonly commit: string;
    readonly failures: readonly Failed[];
    readonly shrunk: { readonly eventCount: number; readonly replay: string };
  };
  assert.equal(result.ok, false);
  assert.notEqual(result.commit, "");
  const [first] = result.failures;
  assert.ok(first !== undefined && first.lastEvents.length > 0);
  const { failure, eventCount, traceHash } = await replay(first.replay);
  assert.equal(failure.invariant, first.invariant);
  const smaller = await replay(result.shrunk.replay);
  assert.equal(smaller.failure.invariant, first.invariant);
  assert.equal(smaller.eventCount, result.shrunk.eventCount);
  assert.ok(smaller.eventCount < eventCount, `${smaller.eventCount} of ${eventCount} events`);
  assert.notEqual(smaller.traceHash, traceHash);
});

function removeSaved(json: string): void {
  rmSync((JSON.parse(json) as { readonly savedIn: string }).savedIn, { recursive: true });
}

async function replay(command: string) {
  const [prefix, args] = command.split(" -- ");
  assert.equal(prefix, "npm run simulate");
  assert.ok(args !== undefined);
  const { stdout, code } = await run(...args.split(" "), "--json");
  assert.equal(code, 1, stdout);
  removeSaved(stdout);
  return JSON.parse(stdout) as {
    readonly failure: Failed;
    readonly eventCount: number;
    readonly traceHash: string;
  };
}
