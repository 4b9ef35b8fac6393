/** Measures what a backup of a large store costs its writers, and checks what it restores. */
import "@quorate/testkit/private-environment";
import "../terminal/closed-output.ts";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { readBackupFile } from "@quorate/wire/backup";
import { QuorateClient } from "@quorate/client/lib";
import { processorUs } from "../bench/costs.ts";
import { fill, hashOfKeys, overwriteSomeKey } from "./filled-store.ts";
import { load } from "./load.ts";
import { LocalNodes } from "./local-nodes.ts";
import { printFigure, formatLatencies } from "./print.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/backup.ts [options]

  --keys N        keys in the store, with values of 100 bytes   (default: 1000000)
  --writers N     concurrent puts, each overwriting some key    (default: 64)
  --rounds N      backups to take                               (default: 5)
  --base-port N   the first of three ports                      (default: 7301)
  --help          show this help

Fills a local cluster of three, and keeps writing as fast as it can. Each round compares the rate
of puts during \`quorate snapshot save\` with the rate just before and after it. The last backup
is then restored, and must have the keys that the cluster had at its revision. Needs Linux, and
\`npm run build\` first.`;

const BASELINE_SECONDS = 3;

/** Returns the writers' rate during a backup, as a share of their rate without one. */
async function measureRound(
  nodes: LocalNodes,
  file: string,
  { keys, writers }: { readonly keys: number; readonly writers: number },
): Promise<number> {
  const put = (): Promise<unknown> => overwriteSomeKey(nodes.client, keys);
  const before = await load(put, writers, BASELINE_SECONDS);
  const beganMs = performance.now();
  let isSaved = false;
  const during: number[] = [];
  const write = async (): Promise<void> => {
    while (!isSaved) {
      const sentMs = performance.now();
      await put();
      during.push(performance.now() - sentMs);
    }
  };
  const saving = nodes.runAsync("snapshot", "save", file).finally(() => {
    isSaved = true;
  });
  await Promise.all([saving, ...Array.from({ length: writers }, write)]);
  const seconds = (performance.now() - beganMs) / 1000;
  const baseline = [...before, ...(await load(put, writers, BASELINE_SECONDS))];
  const [baselineRate, rateDuring] = [
    baseline.length / (2 * BASELINE_SECONDS),
    during.length / seconds,
  ];
  printFigure("puts alone", `${Math.round(baselineRate)} a second; ${formatLatencies(baseline)}`);
  const what = `puts during a backup of ${seconds.toFixed(1)} s`;
  printFigure(what, `${Math.round(rateDuring)} a second; ${formatLatencies(during)}`);
  return rateDuring / baselineRate;
}

/** CPU time and memory depend little on what else the machine does. */
async function measureCost(nodes: LocalNodes, file: string): Promise<void> {
  const before = (await nodes.statuses()).map((status) => ({
    status,
    cpuUs: processorUs(status.pid),
  }));
  const report = "process.on('exit',()=>console.log(JSON.stringify(process.resourceUsage())))";
  process.env["NODE_OPTIONS"] = `--import=data:text/javascript,${report}`;
  const printed = await nodes.runAsync("snapshot", "save", file, "-q");
  delete process.env["NODE_OPTIONS"];
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(printed) as NodeJS.ResourceUsage;
  const cpuSeconds = ((userCPUTime + systemCPUTime) / 1e6).toFixed(1);
  printFigure(
    "without writers: the command",
    `${cpuSeconds} s of CPU, ${Math.round(maxRSS / 1024)} MiB`,
  );
  for (const { status, cpuUs } of before) {
    const { residentBytes } = await nodes.client.status(status.address);
    const grown = Math.round((residentBytes - status.residentBytes) / 2 ** 20);
    const used = ((processorUs(status.pid) - cpuUs) / 1e6).toFixed(1);
    printFigure(`${status.nodeId} (${status.role})`, `${used} s of CPU, ${grown} MiB more`);
  }
}

/** Each node also recomputes the state hash from the file, and refuses one that differs. */
async function checkRestore(nodes: LocalNodes, file: string): Promise<void> {
  const { header, sizeBytes } = await readBackupFile(file);
  const size = `${Math.round(sizeBytes / 2 ** 20)} MiB`;
  printFigure("the last backup", `${header.keys} keys, ${size}, state hash ${header.stateHash}`);
  const saved = await hashOfKeys(nodes.client, header.revision);
  printFigure("keys at its revision", saved);
  await nodes.runAsync("down", "--purge", "-y");
  const beganMs = performance.now();
  await nodes.runAsync("up", "--from", file, "--base-port", values["base-port"]);
  printFigure("up --from", `${((performance.now() - beganMs) / 1000).toFixed(1)} s`);
  await using client = new QuorateClient({ endpoints: nodes.endpoints, timeoutMs: 30_000 });
  const restored = await hashOfKeys(client, 0);
  printFigure("keys after the restore", restored);
  if (restored !== saved) throw new Error("the restored keys differ");
}

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    writers: { type: "string", default: "64" },
    rounds: { type: "string", default: "5" },
    "base-port": { type: "string", default: "7301" },
    help: { type: "boolean", default: false },
  },
});

async function main(): Promise<void> {
  const sizes = { keys: Number(values.keys), writers: Number(values.writers) };
  const folder = mkdtempSync(join(tmpdir(), "quorate-backup-"));
  const file = join(folder, "measured.snap");
  const nodes = new LocalNodes(".", Number(values["base-port"]));
  try {
    await fill(nodes.client, sizes.keys);
    await measureCost(nodes, file);
    const shares: number[] = [];
    for (let left = Number(values.rounds); left > 0; left--) {
      shares.push(await measureRound(nodes, file, sizes));
    }
    const percents = shares.toSorted((a, b) => a - b).map((share) => Math.round(100 * share));
    printFigure("the writers' share of their rate", `${percents.join(", ")} %`);
    await checkRestore(nodes, file);
  } finally {
    await nodes.remove();
    rmSync(folder, { recursive: true });
  }
}

if (values.help) process.stdout.write(`${USAGE}\n`);
else await main();
