import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, realpathSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { hasOwnNetwork } from "../chaos/isolation.ts";
import { NamespaceNetwork } from "../chaos/namespace-network.ts";
import { mustRun, runCommand } from "../chaos/run-command.ts";

const STAND_INS = join(import.meta.dirname, "stand-ins");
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
echo booted
exec sleep infinity`;

/**
 * Machines at 10.0.0.1, 10.0.0.2, …, each with its own network and mount namespaces. Only for a
 * process inside namespaces of its own (chaos/isolation.ts), with which all of it ends.
 */
export class Hosts {
  /** Holds the disks, and `ADDRESS.pid` for the stand-in for ssh. */
  readonly #folder: string;
  readonly #count: number;
  #disks = 0;

  private constructor(folder: string, count: number) {
    this.#folder = folder;
    this.#count = count;
  }

  /** Returns a text if this machine does not allow them. */
  static async create(folder: string, count: number): Promise<Hosts | string> {
    if (!hasOwnNetwork()) return "there are no network namespaces";
    const network = await NamespaceNetwork.create(SUBNET);
    const hosts = new Hosts(folder, count);
    for (let number = 1; number <= count; number += 1) {
      await network.plug(`host${number}`);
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
      const pids = await mustRun("ip", ["netns", "pids", `host${number}`]);
      await runCommand("sh", ["-c", `kill -KILL ${pids.replaceAll("\n", " ")}`]);
      await mustRun("ip", ["link", "del", `q${number}`]);
      await mustRun("ip", ["netns", "del", `host${number}`]);
    }
    await mustRun("ip", ["link", "del", "quorate"]);
  }

  /** Boots the host from a new, empty disk. */
  async install(number: number): Promise<void> {
    this.#disks += 1;
    const name = `host${number}`;
    const disk = join(this.#folder, `disk${this.#disks}-${name}`);
    mkdirSync(disk, { recursive: true });
    const npm = dirname(dirname(realpathSync(await mustRun("sh", ["-c", "command -v npm"]))));
    const boot = [disk, name, process.execPath, npm, join(STAND_INS, "systemctl")];
    const enter = [`--net=/run/netns/${name}`, "unshare", "--mount", "--uts"];
    const holder = spawn("nsenter", [...enter, "sh", "-c", BOOT, "boot", ...boot], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const [first] = (await Promise.race([
      once(holder.stdout, "data"),
      once(holder, "exit"),
    ])) as unknown[];
    if (String(first).trim() !== "booted") throw new Error(`${name} did not boot`);
    holder.stdout.destroy();
    holder.unref();
    writeFileSync(this.#pidFile(number), String(holder.pid));
  }

  /** Gives the host another address, and takes away the one that it had. */
  async renumber(number: number, to: number): Promise<void> {
    const change = (verb: string, last: number): Promise<string> =>
      mustRun("ip", `-n host${number} addr ${verb} ${SUBNET}.${last}/24 dev eth0`.split(" "));
    await change("del", number);
    await change("add", to);
    renameSync(this.#pidFile(number), this.#pidFile(to));
  }

  #pidFile(last: number): string {
    return join(this.#folder, `${SUBNET}.${last}.pid`);
  }
}
