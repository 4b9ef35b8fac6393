/** Proves the metrics, the alert rules and the dashboard with a real Prometheus. */
import "./terminal/closed-output.ts";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import {
  findIsolation,
  isInside,
  leaveOutside,
  onOutsideStop,
  runInside,
  settleInside,
} from "./chaos/isolation.ts";
import { report, Terminal } from "./deploy/terminal.ts";
import { proveMonitoring } from "./monitoring/prometheus-proof.ts";
import { readOptions } from "./terminal/read-options.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/monitoring.ts [options]

  --base-port <n>  first of 90 ports, if there are no network namespaces; default: 7700
  --help           show this help

It is skipped unless prometheus and promtool are on the PATH. Without a mount namespace, the full
disk is an injected fault. The alerts wait as long as they do in production, so it takes minutes.
`;

const INTERRUPTED = 130;

async function prove(basePort: number): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-monitoring-"));
  try {
    const terminal = new Terminal(folder);
    if ((await terminal.has("prometheus")) && (await terminal.has("promtool"))) {
      await proveMonitoring(terminal, basePort);
    } else {
      report("skipped", "prometheus or promtool is not on the PATH");
    }
    rmSync(folder, { recursive: true, force: true });
    return 0;
  } catch (error) {
    process.stdout.write(`  FAIL    ${inspect(error)}\n  logs and data are kept in ${folder}\n`);
    return 1;
  }
}

async function main(): Promise<number> {
  const { values } = readOptions("scripts/monitoring.ts", {
    options: {
      "base-port": { type: "string", default: "7700" },
      help: { type: "boolean", default: false },
    },
  });
  const basePort = Number(values["base-port"]);
  if (values.help || !(basePort > 0)) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  const stop = (): never => process.exit(INTERRUPTED);
  process.on("SIGINT", stop).on("SIGTERM", stop);
  if (isInside()) {
    onOutsideStop(stop);
    await settleInside();
  } else {
    const { found, why } = await findIsolation();
    if (found !== null) return await runInside(found, import.meta.filename).exitCode;
    report("skipped", why);
  }
  const code = await prove(basePort);
  leaveOutside();
  return code;
}

process.exitCode = await main();
