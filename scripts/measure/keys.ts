import { op, QuorateClient } from "@quorate/client/lib";
import { load } from "./load.ts";
import type { LocalNodes } from "./local-nodes.ts";
import { printFigure, timesOf } from "./print.ts";

const KEYS_AT_ONCE = 100;
const CLIENTS = 16;
const VALUE: Uint8Array = new Uint8Array(100).fill(0x78);

/** Measures a range over `count` keys with concurrent puts, and the restart of a killed node. */
export async function measureKeys(nodes: LocalNodes, count: number): Promise<void> {
  const beganMs = performance.now();
  let next = 0;
  const fill = async (): Promise<void> => {
    while (next < count) {
      const first = next;
      next += KEYS_AT_ONCE;
      const keys = Array.from(
        { length: Math.min(KEYS_AT_ONCE, count - first) },
        (_, at) => first + at,
      );
      const success = keys.map((key) => op.put(`all/${String(key).padStart(9, "0")}`, VALUE));
      await nodes.client.txn({ success });
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, fill));
  const all = count.toLocaleString("en-US");
  printFigure(`${all} keys put`, secondsSince(beganMs));
  await measureRange(nodes, count);
  await measureStart(nodes);
}

async function measureRange(nodes: LocalNodes, count: number): Promise<void> {
  const put = (client: number): Promise<unknown> => nodes.client.put(`beside/${client}`, VALUE);
  printFigure("puts alone, one at a time", timesOf(await load(put, 1, 3)));
  const beganMs = performance.now();
  let isRead = false;
  const read = async (): Promise<number> => {
    let keys = 0;
    for await (const _record of nodes.client.range({ prefix: "all/" })) keys += 1;
    isRead = true;
    return keys;
  };
  const reading = read();
  const tookMs: number[] = [];
  while (!isRead) tookMs.push(...(await load(put, 1, 0.1)));
  if ((await reading) !== count) throw new Error("the range returned the wrong number of keys");
  printFigure(`range over ${count.toLocaleString("en-US")} keys`, secondsSince(beganMs));
  printFigure("puts during the range", timesOf(tookMs));
}

/** Measures the time from the start command until the node replies, and until it has every key. */
async function measureStart(nodes: LocalNodes): Promise<void> {
  const endpoint = nodes.endpoints[2] ?? "";
  const { nodeId, keyCount } = await nodes.client.status(endpoint);
  nodes.run("kill", nodeId);
  await using client = new QuorateClient({ endpoints: [endpoint] });
  const beganMs = performance.now();
  const started = nodes.runBeside("start", nodeId);
  const keysNow = (): Promise<number> =>
    client.status(endpoint).then(
      (status) => status.keyCount,
      () => -1,
    );
  const until = async (isDone: (keys: number) => boolean): Promise<string> => {
    while (!isDone(await keysNow())) await new Promise((resolve) => setTimeout(resolve, 20));
    return secondsSince(beganMs);
  };
  const answers = await until((keys) => keys >= 0);
  const hasAll = await until((keys) => keys === keyCount);
  printFigure("killed node starts", `replies after ${answers}, has all keys after ${hasAll}`);
  await started;
}

function secondsSince(beganMs: number): string {
  return `${((performance.now() - beganMs) / 1000).toFixed(1)} s`;
}
