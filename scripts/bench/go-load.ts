/* A load generator that uses etcd's official Go client, for any cluster that serves etcd's API. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { USER_ENVIRONMENT } from "@quorate/testkit/user-environment";
import { isIsolated } from "../chaos/isolation.ts";
import type { Workload } from "./workloads.ts";
import { LISTED_KEYS, STORED_KEYS, WATCHED_PER_SECOND, WATCHERS } from "./workloads.ts";

const PROGRAM = join(import.meta.dirname, "../../.quorate/etcd-load");
/** Where Debian keeps the sources of Go packages. */
const GO_PATH = "/usr/share/gocode";
const INSTALL =
  "apt-get install etcd-server etcd-client golang-go golang-etcd-server-dev   (and stop its service)";

/** A process in namespaces has no build cache of Go, so its parent builds for it. */
let isBuilt = isIsolated();

/** Why the load generator or one of `programs` cannot run on this machine, or null if all can. */
export function checkGoLoadTools(...programs: readonly string[]): string | null {
  const missing = [...programs, "go"].filter((name) => spawnSync(name, ["-h"]).error !== undefined);
  if (missing.length > 0) return `there is no ${missing.join(", ")}: ${INSTALL}`;
  return existsSync(join(GO_PATH, "src/go.etcd.io/etcd/clientv3"))
    ? null
    : `there is no Go client of etcd: ${INSTALL}`;
}

export function buildGoLoad(): void {
  if (isBuilt) return;
  const env = { ...USER_ENVIRONMENT, GO111MODULE: "off", GOPATH: GO_PATH };
  execFileSync("go", ["build", "-o", PROGRAM], {
    cwd: join(import.meta.dirname, "etcd-load"),
    env,
  });
  isBuilt = true;
}

/** `endpoints`: `host:port`, separated by commas. */
export function goLoadCommand(endpoints: string, workload: Workload): [string, ...string[]] {
  return [
    PROGRAM,
    `-endpoints=${endpoints}`,
    `-operation=${workload.operation}`,
    `-connections=${workload.connections}`,
    `-clients=${workload.clients}`,
    `-warm-up=${workload.warmUp}`,
    `-warm-up-max=${workload.warmUpMaxMs}ms`,
    `-rate=${workload.rate ?? 0}`,
    `-total=${workload.total}`,
    `-value-bytes=${workload.valueBytes}`,
    `-watchers=${WATCHERS}`,
    `-listed-keys=${LISTED_KEYS}`,
    `-stored-keys=${workload.storedKeys ?? STORED_KEYS}`,
    `-watched-rate=${WATCHED_PER_SECOND}`,
  ];
}
