/** Proves the metrics, the alert rules and the dashboard with a real Prometheus. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import { report, Terminal } from "./deploy/terminal.ts";
import { proveMonitoring } from "./monitoring/prometheus-proof.ts";
import { proveParts } from "./prove/parts.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/monitoring.ts [options]

  --base-port <n>  first of 90 ports, if there are no network namespaces; default: 7700
  --help           show this help

It is skipped unless prometheus and promtool are on the PATH. Without a mount namespace, the full
disk is an injected fault. The alerts wait as long as they do in production, so it takes minutes.
`;

async function prometheus(folder: string, basePort: number): Promise<void> {
  const terminal = new Terminal(folder);
  if ((await terminal.hasProgram("prometheus")) && (await terminal.hasProgram("promtool"))) {
    await proveMonitoring(terminal, basePort);
  } else {
    report("skipped", "prometheus or promtool is not on the PATH");
  }
}

process.exitCode = await proveParts({
  script: import.meta.filename,
  help: HELP,
  defaultBasePort: 7700,
  parts: { prometheus },
});
