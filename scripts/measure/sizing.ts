/** Measures a node's memory, disk space and restart time at a full quota. Linux only. */
import "@quorate/testkit/private-environment";
import { parseArgs } from "node:util";
import "../terminal/closed-output.ts";
import { measureSizing } from "./sizing-run.ts";
import { requireFreePorts } from "../terminal/own-ports.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/sizing.ts [options]

  --quota-mib N,…    --store-max-bytes of each run, in MiB     (default: 32,320)
  --value-bytes N,…  size of the values; keys have 16 bytes    (default: 256)
  --live-percent N   share of the quota that keys fill first   (default: 85)
  --limit-mib N      give each node a cgroup with this memory   (default: none)
  --base-port N      first of three free ports                 (default: 7640)
  --help             show this help

Each run starts three nodes and fills the quota with keys and then history. It overwrites every key
while one follower is frozen, so that this follower has to load a snapshot beside its old state.
Then it fills 99 % of the quota, and restarts the other follower three times after kill -9.

Prints a table row per run. Memory is resident memory, and memory and disk are in MiB.`;

const { values } = parseArgs({
  options: {
    "quota-mib": { type: "string", default: "32,320" },
    "value-bytes": { type: "string", default: "256" },
    "live-percent": { type: "string", default: "85" },
    "limit-mib": { type: "string", default: "0" },
    "base-port": { type: "string", default: "7640" },
    help: { type: "boolean", default: false },
  },
});

if (!values.help) await requireFreePorts(Number(values["base-port"]), 3);

const MIB = 1024 * 1024;
const HEADINGS = [
  "quota",
  "value",
  "keys",
  "empty",
  "peak, leader",
  "peak, follower",
  "peak, catching up",
  "after a restart",
  "peak disk",
  "restart",
  "its CPU time",
];

const printRow = (cells: readonly (string | number)[]): void =>
  void process.stdout.write(`| ${cells.join(" | ")} |\n`);

async function main(): Promise<void> {
  const options = {
    liveShare: Number(values["live-percent"]) / 100,
    limitBytes: Number(values["limit-mib"]) * MIB,
    basePort: Number(values["base-port"]),
  };
  printRow(HEADINGS);
  printRow(HEADINGS.map(() => "--:"));
  for (const valueBytes of values["value-bytes"].split(",").map(Number)) {
    for (const quotaMib of values["quota-mib"].split(",").map(Number)) {
      const run = await measureSizing(quotaMib * MIB, valueBytes, options);
      const sizes = [run.emptyBytes, ...run.peakBytes, run.restartedBytes, run.diskBytes];
      printRow([
        quotaMib,
        `${valueBytes} B`,
        run.keys.toLocaleString("en-US"),
        ...sizes.map((bytes) => Math.round(bytes / MIB)),
        ...[run.restartMs, run.restartCpuMs].map((ms) => `${(ms / 1000).toFixed(1)} s`),
      ]);
    }
  }
}

if (values.help) process.stdout.write(`${USAGE}\n`);
else await main();
