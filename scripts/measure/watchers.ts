import { spawn } from "node:child_process";
import { once } from "node:events";
import { op, QuorateClient } from "@quorate/client/lib";
import type { Watch } from "@quorate/client/lib";
import type { LocalNodes } from "./local-nodes.ts";
import { printFigure, timesOf } from "./print.ts";

/** Keys that a transaction changes at once. */
const KEYS_AT_ONCE = 100;
/** Time limit for watches to open or close. */
const WATCHES_MS = 60_000;

/**
 * Measures the latency from a put to its watchers: on one key, on one key each, and while another
 * client has stopped reading.
 */
export async function measureWatchers(
  nodes: LocalNodes,
  count: number,
  rounds: number,
): Promise<void> {
  const each = count.toLocaleString("en-US");
  await measureDelivery(nodes, {
    what: `${each} watches of a key`,
    count,
    rounds,
    keyOf: () => "one",
  });
  // Restart the node, so memory left by the first watches does not distort the second figure.
  const { nodeId } = await nodes.client.status(nodes.endpoints[0] ?? "");
  nodes.run("kill", nodeId);
  nodes.run("start", nodeId);
  const keyOf = (at: number): string => `key/${at}`;
  await measureDelivery(nodes, { what: `${each} watches, a key each`, count, rounds, keyOf });
  const stopped = await stoppedReader(nodes.endpoints[0] ?? "");
  try {
    const what = "100 watches, a stopped reader";
    await measureDelivery(nodes, { what, count: 100, rounds: rounds * 10, keyOf: () => "one" });
  } finally {
    stopped.kill("SIGKILL");
  }
  await hasWatches(nodes, 0);
  const what = "100 watches without it";
  await measureDelivery(nodes, { what, count: 100, rounds: rounds * 10, keyOf: () => "one" });
}

interface Delivery {
  readonly what: string;
  readonly count: number;
  readonly rounds: number;
  readonly keyOf: (at: number) => string;
}

async function measureDelivery(
  nodes: LocalNodes,
  { what, count, rounds, keyOf }: Delivery,
): Promise<void> {
  const [endpoint = ""] = nodes.endpoints;
  await using client = new QuorateClient({ endpoints: [endpoint], timeoutMs: 60_000 });
  const before = await client.status(endpoint);
  const others = before.watches ?? 0;
  const tookMs: number[] = [];
  let beganMs = 0;
  let left = 0;
  let done = (): void => undefined;
  const onChange = (): void => {
    tookMs.push(performance.now() - beganMs);
    left -= 1;
    if (left === 0) done();
  };
  const watches = Array.from({ length: count }, (_, at) => client.watch(keyOf(at)));
  const following = watches.map((watch) => follow(watch, onChange));
  await hasWatches(nodes, others + count);
  const { residentBytes } = await client.status(endpoint);
  const keys = [...new Set(watches.map((_, at) => keyOf(at)))];
  for (let round = 0; round < rounds; round++) {
    for (let at = 0; at < keys.length; at += KEYS_AT_ONCE) {
      const changed = keys.slice(at, at + KEYS_AT_ONCE);
      left = keys.length === 1 ? count : changed.length;
      const delivered = new Promise<void>((resolve) => (done = resolve));
      beganMs = performance.now();
      await nodes.client.txn({ success: changed.map((key) => op.put(key, String(round))) });
      await delivered;
    }
  }
  const bytes = Math.max(0, Math.round((residentBytes - before.residentBytes) / count));
  printFigure(what, `${timesOf(tookMs)}; ${bytes} bytes each`);
  await Promise.all(watches.map((watch) => watch[Symbol.asyncDispose]()));
  await Promise.all(following);
  await hasWatches(nodes, others);
}

/** Waits until the first node has exactly `count` watches. */
async function hasWatches({ client, endpoints }: LocalNodes, count: number): Promise<void> {
  const [endpoint = ""] = endpoints;
  const endMs = performance.now() + WATCHES_MS;
  while ((await client.status(endpoint)).watches !== count) {
    if (performance.now() > endMs) throw new Error(`${endpoint} never reached ${count} watches`);
    await sleep(50);
  }
}

/** Calls `onChange` for every change that `watch` delivers, until it is closed. */
async function follow(watch: Watch, onChange: () => void): Promise<void> {
  for await (const _change of watch) onChange();
}

/** Starts a process that watches the key `one`, and then stops it so that it reads nothing. */
async function stoppedReader(endpoint: string): Promise<ReturnType<typeof spawn>> {
  const program = `import { QuorateClient } from "@quorate/client/lib";
const client = new QuorateClient({ endpoints: [${JSON.stringify(endpoint)}] });
for (let at = 0; at < 100; at++) client.watch("one").next();
setTimeout(() => process.stdout.write("watches"), 1000);`;
  const flags = ["--conditions=@quorate/source", "--input-type=module", "--eval", program];
  const reader = spawn(process.execPath, flags, { cwd: import.meta.dirname, stdio: "pipe" });
  await once(reader.stdout, "data");
  reader.kill("SIGSTOP");
  return reader;
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolveSlept) => setTimeout(resolveSlept, ms));
}
