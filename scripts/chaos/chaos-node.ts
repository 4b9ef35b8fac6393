import { join } from "node:path";
import type { DaemonExit } from "@quorate/testkit/daemon";
import { Daemon } from "@quorate/testkit/daemon";
import type { NetworkAttachment } from "./network.ts";
import type { WallClock } from "./wall-clock.ts";

/** The log levels from warnings up. */
const WARNING_LEVELS = ["warn", "error", "fatal"];

/**
 * Frequent snapshots and a short log, so that a node that was down must catch up from a snapshot.
 * Few old revisions are kept, so that two snapshots fit on the small disks however long the run is.
 */
const FLAGS = [
  // In network namespaces, the nodes have addresses beyond loopback.
  "--insecure",
  "--cluster-id=chaos",
  "--heartbeat-ms=100",
  "--election-timeout-ms=500",
  "--snapshot-log-bytes=400000",
  "--trailing-entries=500",
  "--history-bytes=1000000",
  "--history-ms=10000",
  "--allow-faults",
];

export interface ChaosNodeOptions extends NetworkAttachment {
  readonly id: string;
  /** Holds the node's data and log. */
  readonly directory: string;
  /** The parent of the data directory: `directory` itself, or a mount in it. */
  readonly disk: string;
  readonly clock: WallClock | null;
  /** Called if the process exits unexpectedly. */
  readonly onUnexpectedExit: (end: DaemonExit) => void;
}

/** A daemon with its own disk and wall clock, which faults can manipulate. */
export class ChaosNode extends Daemon {
  readonly etcdAddress: string;
  readonly directory: string;
  readonly disk: string;
  readonly clock: WallClock | null;
  /** Whether its disk is a small tmpfs, which can be filled. */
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

  /** The first matching warning or error logged after the log file offset `length`. */
  warningSince(length: number, pattern: RegExp): string | null {
    const line = this.loggedSince(length).find(
      (one) => WARNING_LEVELS.includes(String(one["level"])) && pattern.test(JSON.stringify(one)),
    );
    return line === undefined ? null : String(line["msg"]);
  }
}
