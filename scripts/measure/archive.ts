/** Measures what the archiver costs the writers, its memory, and the time of a restore. */
import "@quorate/testkit/private-environment";
import "../terminal/closed-output.ts";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { onProcessExit } from "@quorate/testkit/process-exit";
import { memoryBytes, processorUs } from "../bench/costs.ts";
import { median } from "../bench/report.ts";
import { Archiver } from "./archiver.ts";
import { fill, hashOfKeys, overwriteSomeKey } from "./filled-store.ts";
import { LocalNodes } from "./local-nodes.ts";
import { printFigure } from "./print.ts";
import { SteadyNodes } from "./steady-nodes.ts";
import { requireFreePorts } from "../terminal/own-ports.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/archive.ts [options]

  --keys N,N      sizes of the store, with values of 100 bytes  (default: 100000,1000000)
  --changes N     puts for the measurement of the replay        (default: 200000)
  --writers N     concurrent puts, each overwriting some key    (default: 64)
  --rounds N      rounds of writes, and restores of an archive  (default: 3)
  --pairs N       pairs of windows in a round                   (default: 4)
  --seconds N     length of a window                            (default: 2)
  --target T      a directory or s3://BUCKET/PREFIX, which it leaves in place
                                                                (default: a temporary directory)
  --base-port N   the first of four ports                       (default: 7301)
  --help          show this help

Restores: it times \`up --from\` for the archive of an empty cluster, and subtracts that from the
other times. One archive has only changes, and one for each size has only a full backup without
history. Each must restore the cluster's keys.

Writers: they run without a break, while the archiver is paused in every other window. The time in
which it catches up is not counted, and neither is its first full backup, whose cost backup.ts
measures. Later full backups count as far as they fall into a window. To keep the windows alike, the
nodes keep 8 MiB of history and take no snapshots, so the archiver cannot fall behind their logs.
Its peak memory includes the catching up.

Needs Linux, and \`npm run build\` first.`;

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "100000,1000000" },
    changes: { type: "string", default: "200000" },
    writers: { type: "string", default: "64" },
    rounds: { type: "string", default: "3" },
    pairs: { type: "string", default: "4" },
    seconds: { type: "string", default: "2" },
    target: { type: "string" },
    "base-port": { type: "string", default: "7301" },
    help: { type: "boolean", default: false },
  },
});
const writers = Number(values.writers);
const rounds = Number(values.rounds);
const pairs = Number(values.pairs);
const seconds = Number(values.seconds);
const basePort = Number(values["base-port"]);

/** So few that loading them adds nothing to the time of the replay. */
const REPLAYED_KEYS = 1000;
const WARM_UP_WINDOWS = 3;

function startArchiver({ endpoints }: SteadyNodes, target: string): Archiver {
  return new Archiver(endpoints, target, basePort + 3);
}

/** Waits until the archive has every write so far. */
async function catchUp({ client }: SteadyNodes, archiver: Archiver): Promise<void> {
  await archiver.waitForRevision((await client.put("last", "")).revision);
}

/** Overwrites keys while `shouldContinue` returns true. It is called before each put. */
async function overwrite(
  nodes: SteadyNodes,
  keys: number,
  shouldContinue: () => boolean,
): Promise<void> {
  const write = async (): Promise<void> => {
    while (shouldContinue()) await overwriteSomeKey(nodes.client, keys);
  };
  await Promise.all(Array.from({ length: writers }, write));
}

/** Returns the hash of the archived keys. */
async function archiveChanges(target: string, changes: number): Promise<string> {
  await requireFreePorts(basePort, 4);
  await using nodes = new SteadyNodes(basePort);
  await nodes.client.txn({ success: [] });
  await using archiver = startArchiver(nodes, target);
  await catchUp(nodes, archiver);
  let left = changes;
  await overwrite(nodes, REPLAYED_KEYS, () => left-- > 0);
  await catchUp(nodes, archiver);
  if ((await archiver.metric("full_backups_total")) > 1) {
    throw new Error("a second full backup has shortened the replay: lower --changes");
  }
  return await hashOfKeys(nodes.client, 0);
}

/** Returns the median time in seconds. */
async function measureRestores(what: string, target: string, hash: string): Promise<number> {
  const times: number[] = [];
  while (times.length < rounds) {
    const beganMs = performance.now();
    const nodes = new LocalNodes(".", basePort, false, ["--from", target]);
    times.push((performance.now() - beganMs) / 1000);
    try {
      if (times.length === rounds && (await hashOfKeys(nodes.client, 0)) !== hash) {
        throw new Error("the restored keys differ");
      }
    } finally {
      await nodes.remove();
    }
  }
  printFigure(`up --from, ${what}`, `${times.map((time) => time.toFixed(1)).join(", ")} s`);
  return median(times);
}

/** Returns the writers' rate with the archiver, as a share of their rate without it. */
async function measureRound(
  nodes: SteadyNodes,
  archiver: Archiver,
  countPuts: () => number,
): Promise<number> {
  const rate = async (): Promise<number> => {
    const [first, beganMs] = [countPuts(), performance.now()];
    await sleep(1000 * seconds);
    return (1000 * (countPuts() - first)) / (performance.now() - beganMs);
  };
  let [baselineRate, archivingRate, cpuUs, lag] = [0, 0, 0, 0];
  for (let pair = 0; pair < pairs; pair += 1) {
    await catchUp(nodes, archiver);
    // A segment was just written. Windows that all began now would contain too few of them.
    await sleep((1000 * (pair + 0.5)) / pairs);
    const beforeUs = processorUs(archiver.pid);
    archivingRate += (await rate()) / pairs;
    cpuUs += processorUs(archiver.pid) - beforeUs;
    lag = Math.max(lag, await archiver.metric("lag_seconds"));
    // This window comes second, so that nodes that are still warming up do not favour the archiver.
    archiver.signal("SIGSTOP");
    baselineRate += (await rate()) / pairs;
    archiver.signal("SIGCONT");
  }
  printFigure(
    "puts a second",
    `${Math.round(archivingRate)} with the archiver, ${Math.round(baselineRate)} without`,
  );
  const work = [
    `${Math.round(cpuUs / pairs / seconds / 10_000)} % of a core`,
    `peak ${formatPeakMemory(archiver)}`,
    `lag up to ${lag.toFixed(1)} s`,
    `full backups so far: ${await archiver.metric("full_backups_total")}`,
  ];
  printFigure("the archiver", work.join("; "));
  return archivingRate / baselineRate;
}

function formatPeakMemory({ pid }: Archiver): string {
  return `${Math.round(memoryBytes(pid, "VmHWM") / 2 ** 20)} MiB`;
}

async function measureWriters(nodes: SteadyNodes, keys: number, target: string): Promise<void> {
  await using archiver = startArchiver(nodes, target);
  await catchUp(nodes, archiver);
  printFigure("the archiver", `peak ${formatPeakMemory(archiver)} after its first full backup`);
  const shares: number[] = [];
  let puts = 0;
  const measure = async (): Promise<void> => {
    await sleep(1000 * seconds * WARM_UP_WINDOWS);
    while (shares.length < rounds) shares.push(await measureRound(nodes, archiver, () => puts));
  };
  const shouldContinue = (): boolean => {
    puts += 1;
    return shares.length < rounds;
  };
  await Promise.all([measure(), overwrite(nodes, keys, shouldContinue)]);
  const percents = shares.toSorted((a, b) => a - b).map((share) => Math.round(100 * share));
  printFigure("the writers' share of their rate", `${percents.join(", ")} %`);
}

/** Archives a filled store at `target`, and then measures the writers. Returns the archive's hash. */
async function measureStore(keys: number, target: string): Promise<string> {
  await requireFreePorts(basePort, 4);
  await using nodes = new SteadyNodes(basePort);
  await fill(nodes.client, keys);
  {
    await using archiver = startArchiver(nodes, target);
    await catchUp(nodes, archiver);
  }
  const hash = await hashOfKeys(nodes.client, 0);
  await measureWriters(nodes, keys, `${target}-loaded`);
  return hash;
}

async function main(): Promise<void> {
  const root = values.target ?? mkdtempSync(join(tmpdir(), "quorate-measure-archive-"));
  if (values.target === undefined) {
    onProcessExit(() => rmSync(root, { recursive: true, force: true, maxRetries: 5 }));
  }
  const restoreChanges = async (changes: number): Promise<number> => {
    const target = `${root}/changes-${changes}`;
    const what = changes === 0 ? "empty" : `${changes} changes`;
    return await measureRestores(what, target, await archiveChanges(target, changes));
  };
  const empty = await restoreChanges(0);
  const changes = Number(values.changes);
  const replay = (await restoreChanges(changes)) - empty;
  printFigure("beyond an empty restore", `${replay.toFixed(1)} s`);
  if (replay > 0) printFigure("changes replayed a second", String(Math.round(changes / replay)));
  for (const keys of values.keys.split(",").map(Number)) {
    printFigure("keys", String(keys));
    const target = `${root}/keys-${keys}`;
    const took = await measureRestores(`${keys} keys`, target, await measureStore(keys, target));
    const perKeyUs = ((1e6 * (took - empty)) / keys).toFixed(1);
    printFigure("beyond an empty restore", `${(took - empty).toFixed(1)} s, ${perKeyUs} µs a key`);
  }
}

if (values.help) process.stdout.write(`${USAGE}\n`);
else await main();
