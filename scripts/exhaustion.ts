/** Proves that no client can exhaust or stall a full node under a real memory limit. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import { Terminal } from "./deploy/terminal.ts";
import { proveExhaustion } from "./exhaustion/exhaustion-proof.ts";
import { LimitedCluster, SHARED_CORES_ELECTION_MS } from "./exhaustion/limited-cluster.ts";
import { limitNodes } from "./exhaustion/memory-cgroup.ts";
import { proveInFolder } from "./prove/parts.ts";
import { readOptions } from "./terminal/read-options.ts";
import { requireFreePorts } from "./terminal/own-ports.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/exhaustion.ts [options]

  --seconds <n>              how long the load lasts; default: 90
  --seed <text>              of the generated requests; default: 1
  --only <workload,…>        run only these workloads of the greedy clients, such as etcd-lists
  --election-timeout-ms <n>  default: the daemon's, or 1500 with fewer than four cores
  --base-port <n>            first of 23 ports; default: 7800
  --help                     show this help

Three secure nodes run under a limit of 512 MiB each. It is skipped unless it may create cgroups.
`;

async function main(): Promise<number> {
  const { values } = readOptions("scripts/exhaustion.ts", {
    options: {
      seconds: { type: "string", default: "90" },
      seed: { type: "string", default: "1" },
      only: { type: "string" },
      "election-timeout-ms": { type: "string" },
      "base-port": { type: "string", default: "7800" },
      help: { type: "boolean", default: false },
    },
  });
  const { seed, only, "election-timeout-ms": electionMs = SHARED_CORES_ELECTION_MS } = values;
  const [durationMs, basePort] = [1000 * Number(values.seconds), Number(values["base-port"])];
  if (values.help || !(durationMs > 0 && basePort > 0)) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  await requireFreePorts(basePort, 23);
  await using resources = new AsyncDisposableStack();
  const limits = limitNodes(resources, 3);
  if (limits === null) return 0;
  const flags = electionMs === undefined ? [] : [`--election-timeout-ms=${electionMs}`];
  return await proveInFolder("exhaustion", async (folder) => {
    const terminal = new Terminal(folder);
    const cluster = resources.use(new LimitedCluster(terminal, limits, basePort, flags));
    await proveExhaustion(cluster, { durationMs, seed, only: only?.split(",") ?? [] });
    // The nodes must stop before their folder is removed.
    await resources.disposeAsync();
  });
}

process.exitCode = await main();
