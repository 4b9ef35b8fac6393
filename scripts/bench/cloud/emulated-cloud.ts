import { execFileSync, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { freemem } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { NamespaceNetwork } from "../../chaos/namespace-network.ts";
import { mustRun } from "../../chaos/run-command.ts";
import type { MemberHost } from "../../etcd/real-etcd.ts";

const PROGRAM = join(import.meta.dirname, "../../../.quorate/cloud-hardware");
const MEMBERS = [0, 1, 2];
/** The three disks are in memory, and the members need some too. */
const MEMORY_GIB = 5;

/** Each program, and its package in Debian. */
const TOOLS = {
  cc: "gcc libc6-dev",
  ip: "iproute2",
  "mkfs.ext4": "e2fsprogs",
  losetup: "mount",
  nsenter: "util-linux",
};
const DEVICES = { "/dev/fuse": "fuse", "/dev/net/tun": "tun", "/dev/loop-control": "loop" };

/** What this machine lacks for the emulation, and how to get it. */
export function findMissingForCloud(): string[] {
  if (process.platform !== "linux") return ["this is not Linux"];
  return [
    ...(process.getuid?.() === 0 ? [] : ["only root can mount the disks: run it as root"]),
    ...Object.entries(TOOLS)
      .filter(([name]) => spawnSync(name, ["-V"]).error !== undefined)
      .map(([name, packages]) => `there is no ${name}: apt-get install ${packages}`),
    ...Object.entries(DEVICES)
      .filter(([path]) => !existsSync(path))
      .map(([path, driver]) => `there is no ${path}: modprobe ${driver}`),
    ...(freemem() < MEMORY_GIB * 2 ** 30 ? [`less than ${MEMORY_GIB} GiB of memory is free`] : []),
  ];
}

export function buildCloudHardware(): void {
  mkdirSync(dirname(PROGRAM), { recursive: true });
  execFileSync("cc", ["-O2", "-o", PROGRAM, join(import.meta.dirname, "hardware.c")]);
}

export interface Delays {
  /** Of each read and write. */
  readonly diskMs: number;
  /** Between any two hosts. */
  readonly roundTripMs: number;
}

/**
 * Three hosts with a network disk each, and one for a distant client. This process reaches all of
 * them without delay. Use it only inside the namespaces of chaos/isolation.ts, which clean it up.
 */
export class EmulatedCloud {
  readonly hosts: MemberHost[] = [];
  /** The words before a command that runs on the distant client's host. */
  distantPrefix: readonly string[] = [];
  /** The most by which a packet or a disk's reply has been late. */
  lateMs = 0;
  readonly #hardware;
  readonly #answers: AsyncIterator<string>;

  private constructor(disksFolder: string) {
    mkdirSync(disksFolder);
    // Detached, so that Ctrl-C does not take the disks away from running members.
    this.#hardware = spawn(PROGRAM, [disksFolder], {
      stdio: ["pipe", "pipe", "inherit"],
      detached: true,
    });
    // `#tell` reports that it has ended.
    this.#hardware.stdin.on("error", () => undefined);
    this.#answers = createInterface({ input: this.#hardware.stdout })[Symbol.asyncIterator]();
  }

  static async create(folder: string): Promise<EmulatedCloud> {
    const cloud = new EmulatedCloud(join(folder, "disks"));
    await cloud.setDelays({ diskMs: 0, roundTripMs: 0 });
    const network = await NamespaceNetwork.create();
    for (const at of MEMBERS) {
      const { address, commandPrefix } = await attachHost(network, at);
      const mountPoint = join(folder, `disk${at}`);
      await mountDisk(join(folder, `disks/${at}`), mountPoint);
      cloud.hosts.push({ address, commandPrefix, dataFolder: join(mountPoint, "data") });
    }
    cloud.distantPrefix = (await attachHost(network, MEMBERS.length)).commandPrefix;
    return cloud;
  }

  setDelays({ diskMs, roundTripMs }: Delays): Promise<void> {
    return this.#tell(`delay ${diskMs} ${roundTripMs}`);
  }

  /** The disk of `hosts[at]` answers nothing for that long. Returns at once. */
  pauseDisk(at: number, ms: number): Promise<void> {
    return this.#tell(`pause ${at} ${ms}`);
  }

  /** Makes room for the next cluster. */
  async removeData(): Promise<void> {
    for (const { dataFolder } of this.hosts) {
      rmSync(dataFolder, { recursive: true, force: true });
      await mustRun("sync", ["--file-system", dirname(dataFolder)]);
    }
  }

  /** Unmounts the disks while they still answer, which keeps I/O errors out of the kernel's log. */
  async [Symbol.asyncDispose](): Promise<void> {
    await mustRun("umount", ["--lazy", ...this.hosts.map(({ dataFolder }) => dirname(dataFolder))]);
    this.#hardware.stdin.end();
  }

  async #tell(command: string): Promise<void> {
    this.#hardware.stdin.write(`${command}\n`);
    const answer = await this.#answers.next();
    if (answer.done === true) throw new Error("the emulator of the disks and network has ended");
    this.lateMs = Math.max(this.lateMs, Number(answer.value));
  }
}

/** Routes the packets for other hosts through the emulator, and the rest over the bridge. */
async function attachHost(
  network: NamespaceNetwork,
  at: number,
): Promise<Omit<MemberHost, "dataFolder">> {
  const [id, device] = [`host${at}`, `far${at}`];
  const { address: endpoint, commandPrefix } = await network.attach(id);
  const [address = ""] = endpoint.split(":");
  const otherHosts = address.replace(/\d+$/u, "0/29");
  for (const command of [
    `link set ${device} netns ${id}`,
    `-n ${id} link set ${device} up txqueuelen 10000`,
    // CUBIC is the default of most distributions.
    `-n ${id} route add ${otherHosts} dev ${device} src ${address} congctl cubic`,
  ]) {
    await mustRun("ip", command.split(" "));
  }
  return { address, commandPrefix };
}

async function mountDisk(image: string, mountPoint: string): Promise<void> {
  mkdirSync(mountPoint);
  // Lazy initialization would write in the background of a measurement.
  const options = "-qF -m0 -N 2000 -J size=64 -E nodiscard,lazy_itable_init=0,lazy_journal_init=0";
  await mustRun("mkfs.ext4", [...options.split(" "), image]);
  // A loop device that `mount` has made is freed with the mount, however this process ends.
  await mustRun("mount", ["-o", "loop", image, mountPoint]);
  const device = await mustRun("findmnt", ["--noheadings", "--output", "SOURCE", mountPoint]);
  // Without direct I/O, it would pass on one request at a time.
  await mustRun("losetup", ["--direct-io=on", device]);
}
