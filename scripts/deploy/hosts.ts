import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, realpathSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { hasOwnNetwork } from "../chaos/isolation.ts";
import { NamespaceNetwork } from "../chaos/namespace-network.ts";
import { mustRun, runCommand } from "../chaos/run-command.ts";
import { ROOT_ARCHIVE } from "./debian-root.ts";

const STAND_INS = join(import.meta.dirname, "stand-ins");
const BOOT_CONTAINER = join(import.meta.dirname, "boot-container.sh");
const BOOT_TIMEOUT_MS = 120_000;
const SUBNET = "10.0.0";

/**
 * Gives a host its own empty /etc, /var/lib, /run and /usr/local, with only Node.js, npm and the
 * stand-in for systemctl installed. Arguments: its disk, its name, node, npm's folder, systemctl.
 */
const BOOT = `set -e
cd "$1"
mkdir -p etc lib/root-home local/bin local/lib/npm
echo 'root:x:0:0::/var/lib/root-home:/bin/sh' >etc/passwd
echo '127.0.0.1 localhost' >etc/hosts
touch local/bin/node
mount --bind "$3" local/bin/node
mount --bind "$4" local/lib/npm
ln -s ../lib/npm/bin/npm-cli.js local/bin/npm
cp "$5" local/bin/systemctl
hostname "$2"
mount --rbind local /usr/local
mount --bind lib /var/lib
mount --bind etc /etc
mount -t tmpfs tmpfs /run
echo $$
exec sleep infinity`;

/**
 * Simulated machines at 10.0.0.1, 10.0.0.2, …, each with its own network and mount namespaces. Use
 * it only in a process with its own namespaces (chaos/isolation.ts), so that everything is cleaned
 * up when it exits. With `hasSystemd`, each is a systemd-nspawn container.
 */
export class Hosts {
  /** Holds the disks, and the `ADDRESS.pid` files that the fake ssh reads. */
  readonly #folder: string;
  readonly #count: number;
  readonly #hasSystemd: boolean;
  /** By host number: settles when the host's process has exited. */
  readonly #ended = new Map<number, Promise<unknown>>();
  #disks = 0;

  private constructor(folder: string, count: number, hasSystemd: boolean) {
    this.#hasSystemd = hasSystemd;
    this.#folder = folder;
    this.#count = count;
  }

  /** Returns the reason instead if this machine cannot create the hosts. */
  static async create(folder: string, count: number, hasSystemd = false): Promise<Hosts | string> {
    if (!hasOwnNetwork()) return "there are no network namespaces";
    const network = await NamespaceNetwork.create(SUBNET);
    const hosts = new Hosts(folder, count, hasSystemd);
    for (let number = 1; number <= count; number += 1) {
      await network.attach(`host${number}`);
      await hosts.install(number);
    }
    return hosts;
  }

  /** What a terminal needs for `ssh` and `scp` to reach these hosts. */
  get variables(): Record<string, string> {
    return { PATH: STAND_INS, PROOF_HOSTS: this.#folder };
  }

  /** Ends the hosts' processes, and removes their network. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (let number = 1; number <= this.#count; number += 1) {
      await this.#powerOff(number);
      await mustRun("ip", ["link", "del", `q${number}`]);
      await mustRun("ip", ["netns", "del", `host${number}`]);
    }
    await mustRun("ip", ["link", "del", "quorate"]);
  }

  /** Cuts the host's power if it runs, and boots it from a new, empty disk. */
  async install(number: number): Promise<void> {
    await this.#powerOff(number);
    this.#disks += 1;
    const name = `host${number}`;
    const disk = join(this.#folder, `disk${this.#disks}-${name}`);
    mkdirSync(disk, { recursive: true });
    const npm = dirname(dirname(realpathSync(await mustRun("sh", ["-c", "command -v npm"]))));
    const boot = [disk, name, process.execPath, npm];
    const standIn = ["sh", "-c", BOOT, "boot", ...boot, join(STAND_INS, "systemctl")];
    const [program = "", ...args] = this.#hasSystemd
      ? ["unshare", "--mount", "--cgroup", BOOT_CONTAINER, ...boot, ROOT_ARCHIVE]
      : ["nsenter", `--net=/run/netns/${name}`, "unshare", "--mount", "--uts", ...standIn];
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
    const errors = text(child.stderr);
    const ended = once(child, "exit");
    this.#ended.set(number, ended);
    const printed = once(child.stdout, "data", { signal: AbortSignal.timeout(BOOT_TIMEOUT_MS) });
    const pid = await Promise.race([printed, ended.then(() => null)]);
    if (pid === null) throw new Error(`${name} did not boot: ${await errors}`);
    writeFileSync(this.#pidFile(number), String(pid[0]));
  }

  /** Gives the host another address, and takes away the one that it had. */
  async changeAddress(number: number, to: number): Promise<void> {
    const change = (verb: string, lastOctet: number): Promise<string> =>
      mustRun("ip", `-n host${number} addr ${verb} ${SUBNET}.${lastOctet}/24 dev eth0`.split(" "));
    await change("del", number);
    await change("add", to);
    renameSync(this.#pidFile(number), this.#pidFile(to));
  }

  async #powerOff(number: number): Promise<void> {
    const pids = await mustRun("ip", ["netns", "pids", `host${number}`]);
    await runCommand("sh", ["-c", `kill -KILL ${pids.replaceAll("\n", " ")}`]);
    await this.#ended.get(number);
  }

  #pidFile(lastOctet: number): string {
    return join(this.#folder, `${SUBNET}.${lastOctet}.pid`);
  }
}
