import { join } from "node:path";
import type { DaemonEnd } from "@quorate/testkit/daemon";
import { Daemon } from "@quorate/testkit/daemon";
import type { Plug } from "./network.ts";
import type { WallClock } from "./wall-clock.ts";

/** Levels of the log, as words: what is wrong, and what ends the process. */
const GRAVE_LEVELS = ["warn", "error", "fatal"];

/**
 * Frequent snapshots and a short log, so that a node that was away gets a snapshot. A short history, so
 * that two snapshots fit the small disks however long the run is.
 */
const FLAGS = [
  "--cluster-id=chaos",
  "--heartbeat-ms=100",
  "--election-timeout-ms=500",
  "--snapshot-log-bytes=400000",
  "--trailing-entries=500",
  "--history-bytes=1000000",
  "--history-ms=10000",
  "--allow-faults",
];

export interface ChaosNodeOptions extends Plug {
  readonly id: string;
  /** Everything of the node lies in here: its data, its log. */
  readonly directory: string;
  /** Its disk: the data directory and what else takes room. The same, or a mount in it. */
  readonly disk: string;
  readonly clock: WallClock | null;
  /** Its process is gone, and nobody has said that it would be. */
  readonly onUnexpectedEnd: (end: DaemonEnd) => void;
}

/** A daemon with what faults need: a disk and a clock of its own, and what it complains about. */
export class ChaosNode extends Daemon {
  readonly etcdAddress: string;
  readonly directory: string;
  readonly disk: string;
  readonly clock: WallClock | null;
  /** Its disk is a small one of its own. */
  readonly hasSmallDisk: boolean;

  constructor(options: ChaosNodeOptions) {
    const { directory, disk, clock } = options;
    super({
      ...options,
      dataDirectory: join(disk, "data"),
      logFile: join(directory, "node.log"),
      flags: [...FLAGS, `--etcd-listen=${options.etcdAddress}`],
      environment: clock?.environment(),
    });
    this.etcdAddress = options.etcdAddress;
    this.directory = directory;
    this.disk = disk;
    this.clock = clock;
    this.hasSmallDisk = disk !== directory;
  }

  /** What it complained about since its log had this length: a warning, or why it ended. */
  complaintSince(length: number, about: RegExp): string | null {
    const line = this.loggedSince(length).find(
      (one) => GRAVE_LEVELS.includes(String(one["level"])) && about.test(JSON.stringify(one)),
    );
    return line === undefined ? null : String(line["msg"]);
  }
}
