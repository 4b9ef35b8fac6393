import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import { isIsolated } from "../chaos/isolation.ts";
import { mustRun, runCommand } from "../chaos/run-command.ts";

export type FileSystem = "ext4" | "xfs";

/** The images are sparse. XFS needs at least 300 MB. */
const IMAGE_BYTES = 512 * 1024 * 1024;

/** `EXT4_IOC_SHUTDOWN`, which is also `XFS_IOC_GOINGDOWN`. */
const SHUTDOWN_IOCTL = 0x8004587d;
/**
 * Neither flag writes a file's unsynced contents. With `flushed`, names and sizes do reach the disk,
 * as they would some seconds after a write.
 */
const SHUTDOWN_FLAGS = { flushed: 1, dropped: 2 } as const;
export type Journal = keyof typeof SHUTDOWN_FLAGS;

/**
 * Node.js has no ioctl. The same program also kills the processes, so that a sync in progress has
 * little time to finish. The file systems are its descriptors from 3 up, and a line of input is its cue.
 */
const CUT_PROGRAM = `
  my ($flag, $count, @pids) = @ARGV;
  my @disks = map { open(my $disk, "<&=", $_ + 2) or die "open: $!"; $disk } 1 .. $count;
  <STDIN> or exit;
  kill "KILL", @pids;
  ioctl($_, ${SHUTDOWN_IOCTL}, my $argument = pack("I", $flag)) or die "shutdown: $!" for @disks;
`;

/**
 * File systems in image files, each mounted through a loop device. The kernel detaches such a device
 * when it is unmounted, and unmounts it when the proof's mount namespace ends, even after SIGKILL.
 */
export class LoopDisks {
  readonly mountPoints: readonly string[];
  readonly #mounted = new Set<string>();

  constructor(folder: string, count: number) {
    // The kernel reports an image by its real path.
    const parent = fs.realpathSync(folder);
    this.mountPoints = Array.from({ length: count }, (_, at) => join(parent, `disk${at + 1}`));
  }

  /** Makes and mounts the file systems. Returns null, or why this machine cannot. */
  async create(type: FileSystem): Promise<string | null> {
    if (!isIsolated()) return "it needs Linux and root, for a mount namespace of its own";
    for (const program of [`mkfs.${type}`, "perl"]) {
      const { code } = await runCommand("sh", ["-c", `command -v ${program}`]);
      if (code !== 0) return `${program} is not on the PATH`;
    }
    for (const mountPoint of this.mountPoints) {
      fs.mkdirSync(mountPoint);
      fs.writeFileSync(imageOf(mountPoint), "", { flag: "wx" });
      fs.truncateSync(imageOf(mountPoint), IMAGE_BYTES);
      await mustRun(`mkfs.${type}`, ["-q", imageOf(mountPoint)]);
      try {
        this.#mount(mountPoint);
      } catch (error) {
        return `it needs root, loop devices and a kernel with ${type}: ${String(error).trim()}`;
      }
    }
    return null;
  }

  /** Once `moment` resolves, kills the processes and stops every file system without writing its dirty pages. */
  async cut(pids: readonly number[], journal: Journal, moment: () => Promise<void>): Promise<void> {
    using descriptors = new DisposableStack();
    const disks = this.mountPoints.map((mountPoint) => {
      const descriptor = descriptors.adopt(fs.openSync(mountPoint, "r"), fs.closeSync);
      // If the mount were missing, the shutdown would hit the machine's own file system.
      assert.equal(backingFile(descriptor), imageOf(mountPoint), `${mountPoint} is not our mount`);
      return descriptor;
    });
    const args = [SHUTDOWN_FLAGS[journal], disks.length, ...pids].map(String);
    // It starts in advance, because a small snapshot takes less time than starting a program.
    const cutter = spawn("perl", ["-e", CUT_PROGRAM, ...args], {
      stdio: ["pipe", "ignore", "inherit", ...disks],
    });
    const closed = once(cutter, "close");
    try {
      await moment();
      cutter.stdin?.write("\n");
    } finally {
      cutter.stdin?.end();
      await closed;
    }
    assert.equal(cutter.exitCode, 0, "the file systems were not shut down");
  }

  /** Drops the page cache, and replays the journals, as a boot would. */
  remount(): void {
    this.unmount();
    for (const mountPoint of this.mountPoints) this.#mount(mountPoint);
  }

  /** Makes everything durable that has been written so far. */
  async sync(): Promise<void> {
    await mustRun("sync", ["--file-system", ...this.mountPoints]);
  }

  /** With `--lazy`, processes may still be using the disks. */
  unmount(...flags: readonly "--lazy"[]): void {
    for (const mountPoint of this.#mounted) {
      execFileSync("umount", [...flags, mountPoint], { stdio: "pipe" });
      this.#mounted.delete(mountPoint);
    }
  }

  #mount(mountPoint: string): void {
    execFileSync("mount", ["-o", "loop", imageOf(mountPoint), mountPoint], { stdio: "pipe" });
    this.#mounted.add(mountPoint);
  }
}

function imageOf(mountPoint: string): string {
  return `${mountPoint}.img`;
}

/** The image that holds an open file's file system, or null if that is not on a loop device. */
function backingFile(descriptor: number): string | null {
  const { dev } = fs.fstatSync(descriptor);
  // The encoding of makedev(3).
  const [major, minor] = [(dev >>> 8) & 0xfff, (dev & 0xff) | ((dev >>> 12) & 0xfff00)];
  const path = `/sys/dev/block/${major}:${minor}/loop/backing_file`;
  return fs.existsSync(path) ? fs.readFileSync(path, "utf8").trimEnd() : null;
}
