import { spawn } from "node:child_process";
import { runCommand, mustRun } from "./run-command.ts";

/**
 * Marks a process that runs in its own network, mount and PID namespaces. It changes nothing outside
 * them. When their last process exits, for any reason, the kernel removes their interfaces,
 * firewall rules, mounts and nodes.
 */
const ISOLATION_VARIABLE = "QUORATE_CHAOS_INSIDE";

const MOUNT_PID_FLAGS = ["--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
/** Makes an ordinary user the root of a user namespace. */
const USER_NAMESPACE_FLAGS = ["--user", "--map-root-user"];
const MOUNT_RUN_COMMAND = "mount -t tmpfs tmpfs /run && mkdir /run/netns";
const LOOPBACK_UP_COMMAND = "ip link set lo up";

/** `mounts` isolates mounts and processes. `network` also isolates the network. */
type Isolation = "network" | "mounts";

const ISOLATIONS = [
  {
    isolation: "network",
    flags: ["--net", ...MOUNT_PID_FLAGS],
    needs: `${MOUNT_RUN_COMMAND} && ${LOOPBACK_UP_COMMAND}`,
  },
  { isolation: "mounts", flags: MOUNT_PID_FLAGS, needs: MOUNT_RUN_COMMAND },
] as const;

export interface IsolatedRun {
  readonly exitCode: Promise<number>;
  /** Asks the run to heal, report and exit. */
  readonly stop: () => void;
}

/** Arguments of `unshare` that work here, or null and the reason. */
interface IsolationSupport {
  readonly found: { readonly args: readonly string[]; readonly isolation: Isolation } | null;
  readonly why: string;
}

/** Finds the strongest isolation that this system permits. */
export async function findIsolation(): Promise<IsolationSupport> {
  let why = "";
  for (const { isolation, flags, needs } of ISOLATIONS) {
    for (const args of [flags, [...USER_NAMESPACE_FLAGS, ...flags]]) {
      const { code, output } = await runCommand("unshare", [...args, "sh", "-c", needs]);
      if (code === 0) return { found: { args, isolation }, why: "" };
      why = output.split("\n")[0] ?? "";
    }
  }
  return { found: null, why: `no namespaces: ${why}` };
}

/** Runs this program again inside new namespaces, with the same arguments. */
export function runIsolated(
  { args, isolation }: NonNullable<IsolationSupport["found"]>,
  script: string,
): IsolatedRun {
  const command = [process.execPath, ...process.execArgv, script, ...process.argv.slice(2)];
  const child = spawn("unshare", [...args, ...command], {
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    env: { ...process.env, [ISOLATION_VARIABLE]: isolation },
  });
  const exitCode = new Promise<number>((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code) => resolve(code ?? 1));
  });
  return {
    exitCode,
    stop: () => {
      if (child.connected) child.send?.("stop");
    },
  };
}

/** Whether this process runs in namespaces of its own. */
export function isIsolated(): boolean {
  return process.env[ISOLATION_VARIABLE] !== undefined;
}

/** Whether it also has its own network, so that firewall rules affect nothing else. */
export function hasOwnNetwork(): boolean {
  return process.env[ISOLATION_VARIABLE] === "network";
}

/** Calls `stop` when the parent process requests it over IPC, or exits. */
export function onParentStop(stop: () => void): void {
  if (!process.connected) return;
  process.once("message", stop);
  process.once("disconnect", stop);
}

/** Closes the IPC channel to the parent, which would keep this process alive. */
export function disconnectFromParent(): void {
  process.removeAllListeners("disconnect");
  if (process.connected) process.disconnect?.();
}

/** Prepares the new namespaces: `/run`, which lists named namespaces, and the loopback. */
export async function setUpNamespaces(): Promise<void> {
  await mustRun("sh", ["-c", MOUNT_RUN_COMMAND]);
  if (hasOwnNetwork()) await mustRun("sh", ["-c", LOOPBACK_UP_COMMAND]);
}
