/** The root file system of a host with a real systemd, and of the base image: Debian, with as few packages as can boot. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { USER_ENVIRONMENT } from "@quorate/testkit/user-environment";
import { report, ROOT } from "./terminal.ts";

const SUITE = process.env["DEBIAN_SUITE"] ?? "trixie";

export const ROOT_ARCHIVE: string = join(ROOT, "node_modules/.cache", `debian-${SUITE}.tar`);

const TIMEOUT_MS = 600_000;

export function hasProgram(program: string): boolean {
  return spawnSync("sh", ["-c", `command -v ${program}`]).status === 0;
}

export function missingSystemdTool(): string | null {
  if (process.getuid?.() !== 0) return "systemd-nspawn needs root";
  return hasProgram("systemd-nspawn") && (hasProgram("debootstrap") || existsSync(ROOT_ARCHIVE))
    ? null
    : "to get one: apt-get install systemd-container debootstrap";
}

/** Why no host can boot a real systemd here, or null. */
export function checkSystemdSupport(): string | null {
  const why =
    missingSystemdTool() ?? (existsSync(ROOT_ARCHIVE) ? null : `${ROOT_ARCHIVE} is missing`);
  return why === null ? null : `a real systemd: ${why}`;
}

/** Makes the archive unless it exists. Needs the network, so call it before entering namespaces. */
export function makeDebianRoot(): void {
  if (existsSync(ROOT_ARCHIVE)) return;
  process.stdout.write(`Installing Debian ${SUITE} into ${ROOT_ARCHIVE}, once…\n`);
  mkdirSync(dirname(ROOT_ARCHIVE), { recursive: true });
  const root = mkdtempSync(join(tmpdir(), "quorate-debian-"));
  const script = `chmod 755 "$1"
    debootstrap --variant=minbase --include=systemd,libstdc++6,libatomic1 "$2" "$1"
    tar -C "$1" --exclude=./var/cache/apt --exclude=./var/lib/apt --exclude=./usr/share/locale -cf "$3" .`;
  const tempArchive = `${ROOT_ARCHIVE}.${process.pid}`;
  // In its own namespaces, an interrupted debootstrap leaves no mount under the folder that is deleted.
  const isolated = ["--mount", "--pid", "--fork", "--kill-child"];
  const { status, stdout, stderr } = spawnSync(
    "unshare",
    [...isolated, "sh", "-ec", script, "sh", root, SUITE, tempArchive],
    { encoding: "utf8", env: USER_ENVIRONMENT, timeout: TIMEOUT_MS, killSignal: "SIGKILL" },
  );
  if (status === 0) renameSync(tempArchive, ROOT_ARCHIVE);
  else report("skipped", `debootstrap: ${`${stdout}${stderr}`.trim().split("\n").at(-1)}`);
  for (const path of [root, tempArchive]) rmSync(path, { recursive: true, force: true });
}
