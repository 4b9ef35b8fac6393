/** Measures what the archiver costs the writers, its memory, and the time of a restore. */
import "../terminal/closed-output.ts";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { QuorateClient } from "@quorate/client/lib";
import { memoryBytes, processorUs } from "../bench/costs.ts";
import { until } from "../etcd/stage.ts";
import { fill, hashOfKeys, overwriteSomeKey } from "./filled-store.ts";
import { load } from "./load.ts";
import { LocalNodes } from "./local-nodes.ts";
import { printFigure } from "./print.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/archive.ts [options]

  --keys N,N      sizes of the store, with values of 100 bytes  (default: 100000,1000000)
  --writers N     concurrent puts, each overwriting some key    (default: 64)
  --rounds N      rounds, and restores, for each size           (default: 3)
  --seconds N     how long the writers run at a time            (default: 10)
  --target T      a directory or s3://BUCKET/PREFIX, which it leaves in place
                                                                (default: a temporary directory)
  --base-port N   the first of four ports                       (default: 7301)
  --help          show this help

Fills a local cluster of three. Each round starts an archiver on a new archive, and compares the
rate of puts after its first full backup with the rates before and after the round. The last
archive is then restored, and must have the cluster's keys. Needs Linux, and \`npm run build\` first.`;

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "100000,1000000" },
    writers: { type: "string", default: "64" },
    rounds: { type: "string", default: "3" },
    seconds: { type: "string", default: "10" },
    target: { type: "string" },
    "base-port": { type: "string", default: "7301" },
    help: { type: "boolean", default: false },
  },
});
const [writers = 0, rounds = 0, seconds = 0] = [values.writers, values.rounds, values.seconds].map(
  Number,
);
const metricsPort = Number(values["base-port"]) + 3;

async function metric(name: string): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
  return Number(new RegExp(`^quorate_archive_${name} (.*)`, "mu").exec(text)?.[1]);
}

async function putRate({ client }: LocalNodes, keys: number): Promise<number> {
  return (await load(() => overwriteSomeKey(client, keys), writers, seconds)).length / seconds;
}

/** Returns the rate of puts while an archiver runs, and the last revision, which it has archived. */
async function withArchiver(
  nodes: LocalNodes,
  keys: number,
  target: string,
): Promise<{ rate: number; revision: number }> {
  const archiver = nodes.start("archive", target, "-q", "--http-listen", String(metricsPort));
  const exited = once(archiver, "exit");
  const kill = (): void => void archiver.kill("SIGKILL");
  process.once("exit", kill);
  const { pid = 0 } = archiver;
  const peak = (): string => `${Math.round(memoryBytes(pid, "VmHWM") / 2 ** 20)} MiB`;
  try {
    await until(
      "the first full backup is stored",
      async () => (await metric("full_backups_total")) > 0,
    );
    const [peakAtFirst, cpuUs] = [peak(), processorUs(pid)];
    const rate = await putRate(nodes, keys);
    const share = Math.round((processorUs(pid) - cpuUs) / seconds / 10_000);
    const { revision } = await nodes.client.put("last", "");
    const beganMs = performance.now();
    await until("the archive is current", async () => (await metric("revision")) >= revision);
    const lag = ((performance.now() - beganMs) / 1000).toFixed(1);
    printFigure(
      "the archiver's peak memory",
      `${peakAtFirst} after its first full backup, ${peak()} at the end`,
    );
    const fulls = await metric("full_backups_total");
    printFigure(
      "the archiver's work",
      `${share} % of a core; full backups: ${fulls}; the last put after ${lag} s`,
    );
    return { rate, revision };
  } finally {
    kill();
    process.off("exit", kill);
    await exited;
  }
}

async function measureRestores(nodes: LocalNodes, target: string, hash: string): Promise<void> {
  const times: string[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    await nodes.runBeside("down", "--purge", "-y");
    const beganMs = performance.now();
    await nodes.runBeside("up", "--from", target, "--base-port", values["base-port"]);
    times.push(((performance.now() - beganMs) / 1000).toFixed(1));
  }
  printFigure("up --from", `${times.join(", ")} s`);
  await using client = new QuorateClient({ endpoints: nodes.endpoints, timeoutMs: 30_000 });
  if ((await hashOfKeys(client, 0)) !== hash) throw new Error("the restored keys differ");
}

async function measure(keys: number): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-measure-archive-"));
  const targetOf = (round: number): string => `${values.target ?? folder}/${keys}-${round}`;
  const nodes = new LocalNodes(".", Number(values["base-port"]));
  try {
    printFigure("keys", String(keys));
    await fill(nodes.client, keys);
    const shares: number[] = [];
    let hash = "";
    let before = await putRate(nodes, keys);
    for (let round = 1; round <= rounds; round += 1) {
      const { rate, revision } = await withArchiver(nodes, keys, targetOf(round));
      if (round === rounds) hash = await hashOfKeys(nodes.client, revision);
      const after = await putRate(nodes, keys);
      const alone = (before + after) / 2;
      printFigure(
        "puts a second",
        `${Math.round(rate)} with the archiver, ${Math.round(alone)} without`,
      );
      shares.push(Math.round((100 * rate) / alone));
      before = after;
    }
    printFigure(
      "the writers' share of their rate",
      `${shares.toSorted((a, b) => a - b).join(", ")} %`,
    );
    await measureRestores(nodes, targetOf(rounds), hash);
  } finally {
    await nodes.remove();
    rmSync(folder, { recursive: true });
  }
}

if (values.help) process.stdout.write(`${USAGE}\n`);
else for (const keys of values.keys.split(",")) await measure(Number(keys));
