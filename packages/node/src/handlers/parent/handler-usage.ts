/** What the handlers' processes take. Like the node's own use, it is counted for the whole program. */
import type { ProcessReport } from "../messages/process-messages.ts";

const lastReports = new Map<object, ProcessReport>();
let endedCpuSeconds = 0;

/** @param report Null once the process has ended. */
export function noteUsage(child: object, report: ProcessReport | null): void {
  if (report !== null) {
    lastReports.set(child, report);
    return;
  }
  endedCpuSeconds += lastReports.get(child)?.cpuSeconds ?? 0;
  lastReports.delete(child);
}

/** The resident memory of this process and of its handlers' processes. */
export function residentBytes(): number {
  const own = process.memoryUsage.rss();
  return lastReports.values().reduce((sum, { privateBytes }) => sum + privateBytes, own);
}

/** Likewise for user and system CPU time. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const own = (user + system) / 1e6 + endedCpuSeconds;
  return lastReports.values().reduce((sum, report) => sum + report.cpuSeconds, own);
}
