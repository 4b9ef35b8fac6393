/*
 * Loaded into a command with `--import`: writes at its end how much memory it has had at most, in MiB, and
 * how much processor time it took, in s.
 */
import { readFileSync, writeFileSync } from "node:fs";

/** Linux counts into `maxRSS` what the parent had when it started this process. */
function peakKibibytes() {
  if (process.platform !== "linux") return process.resourceUsage().maxRSS;
  return Number(/VmHWM:\s*(\d+)/u.exec(readFileSync("/proc/self/status", "utf8"))[1]);
}

process.on("exit", () => {
  const { userCPUTime, systemCPUTime } = process.resourceUsage();
  const usage = {
    peakMebibytes: Math.round(peakKibibytes() / 1024),
    cpuSeconds: (userCPUTime + systemCPUTime) / 1e6,
  };
  writeFileSync(process.env["QUORATE_USAGE_FILE"], JSON.stringify(usage));
});
