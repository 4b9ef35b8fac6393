import { once } from "node:events";
import { createServer } from "node:http";

import { type Address, formatAddress } from "@quorate/wire/net";

import { CommandError } from "../../shell/errors.ts";
import type { ArchiveProgress } from "./archiver-ports.ts";

const CONNECTIONS_MAX = 64;
const IDLE_MS = 10_000;

/** Formats the archiver's metrics in Prometheus's text format. */
export function metricsText(progress: ArchiveProgress, nowMs: number): string {
  const lagSeconds = Math.round(nowMs - progress.upToDateAtMs) / 1000;
  const metrics = [
    ["lag_seconds", lagSeconds, "Time since the archive was last known to restore every write."],
    ["revision", progress.revision, "The newest revision that the archive can restore."],
    ["full_backups_total", progress.fullBackups, "Full backups stored by this process."],
    ["failures_total", progress.failures, "Failed attempts to reach the cluster or the target."],
  ] as const;
  return metrics
    .map(([suffix, value, help]) => {
      const name = `quorate_archive_${suffix}`;
      const type = suffix.endsWith("_total") ? "counter" : "gauge";
      return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${value}\n`;
    })
    .join("");
}

/** Serves `/metrics` until it is disposed. */
export async function serveMetrics(address: Address, text: () => string): Promise<Disposable> {
  const server = createServer((request, response) => {
    const isFound = request.url?.split("?")[0] === "/metrics";
    response.writeHead(isFound ? 200 : 404, { "content-type": "text/plain; version=0.0.4" });
    response.end(isFound ? text() : "only /metrics is served\n");
  });
  server.maxConnections = CONNECTIONS_MAX;
  server.timeout = IDLE_MS;
  await once(server.listen(address), "listening").catch((cause: unknown) => {
    throw new CommandError("localConflict", `cannot listen on ${formatAddress(address)}`, {
      why: [(cause as Error).message],
      try: ["give --http-listen a free port, on an address of this machine"],
      cause,
    });
  });
  // Ignore errors in accepting a connection, which would otherwise crash the archiver.
  server.on("error", () => undefined);
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}
