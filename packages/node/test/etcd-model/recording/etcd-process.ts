import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { onProcessExit } from "@quorate/testkit/process-exit";

/** The version of the etcd that this machine has; undefined: it has none. */
export function installedVersion(): string | undefined {
  try {
    const printed = execFileSync("etcd", ["--version"], { encoding: "utf8" });
    return /etcd Version: (\S+)/u.exec(printed)?.[1];
  } catch {
    return undefined;
  }
}

/** Runs one etcd on free ports of this machine for as long as `use` takes. */
export async function withEtcd<Result>(use: (url: string) => Promise<Result>): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-etcd-"));
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const url = client ?? "";
  const flags = {
    "data-dir": folder,
    "listen-client-urls": url,
    "advertise-client-urls": url,
    "listen-peer-urls": peer,
    "initial-advertise-peer-urls": peer,
    "initial-cluster": `default=${peer}`,
    logger: "zap",
    "log-level": "error",
  };
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const etcd = spawn("etcd", args, { stdio: ["ignore", "ignore", "inherit"] });
  const forget = onProcessExit(() => etcd.kill("SIGKILL"));
  try {
    await eventually("etcd to be healthy", () => isHealthy(url));
    return await use(url);
  } finally {
    if (etcd.exitCode === null && etcd.kill("SIGKILL")) await once(etcd, "exit");
    forget();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function isHealthy(url: string): Promise<true | undefined> {
  try {
    return (await fetch(`${url}/health`)).ok || undefined;
  } catch {
    return undefined;
  }
}
