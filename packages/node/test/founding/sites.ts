import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { InitResult } from "@quorate/wire/founding";
import { InitError } from "@quorate/wire/founding";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import { SimBootstrapHosts } from "../../../sim/src/founding/sim-bootstrap-hosts.ts";

export interface ThreeHosts {
  readonly site: SimBootstrapHosts;
  readonly n1: SimNode;
  readonly n2: SimNode;
  readonly n3: SimNode;
}

/** Three simulated hosts with blank disks, not started yet. */
export function threeHosts(t: TestContext, seed = 1): ThreeHosts {
  const site = new SimBootstrapHosts(seed, 3);
  site.testbed.promiseLoop.start();
  t.after(() => site.testbed.promiseLoop.stop());
  const [n1, n2, n3] = site.hosts;
  assert.ok(n1 !== undefined && n2 !== undefined && n3 !== undefined);
  return { site, n1, n2, n3 };
}

/** Initializes the three hosts as a cluster, and starts a client that keeps writing. */
export async function founded(
  t: TestContext,
  three: ThreeHosts = threeHosts(t),
): Promise<ThreeHosts> {
  const { site } = three;
  site.startAll();
  succeeded(await site.initAndWait());
  site.keepWriting();
  await site.until("some writes", () => site.acknowledgedCount >= 2);
  return three;
}

export function succeeded(outcome: InitResult | InitError | null): InitResult {
  assert.ok(outcome !== null);
  if (outcome instanceof InitError) assert.fail([outcome.message, ...outcome.why].join("\n"));
  return outcome;
}

export function failed(outcome: InitResult | InitError): InitError {
  assert.ok(outcome instanceof InitError, "init succeeds");
  return outcome;
}

export function wipe(...hosts: readonly SimNode[]): void {
  for (const host of hosts) {
    host.swapDisk();
    host.start();
  }
}

export function memberIds(site: SimBootstrapHosts): string[] {
  return site.leaderStatus()?.members.map(({ id }) => id) ?? [];
}
