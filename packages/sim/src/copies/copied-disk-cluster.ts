import type { SeededRandom } from "@quorate/wire/random";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimNode } from "../machine/sim-node.ts";
import { SimBootstrapHosts } from "../founding/sim-bootstrap-hosts.ts";
import type { MemberData } from "../disk/sim-volume.ts";
import { SimVolume } from "../disk/sim-volume.ts";

const CHECK_INTERVAL_MS = 100;

/**
 * A simulated cluster for testing nodes that start from a copy of a disk. Such copies arise when an
 * operator snapshots, clones, reverts or moves the cluster's virtual machines.
 */
export class CopiedDiskCluster extends SimBootstrapHosts {
  readonly random: SeededRandom = this.testbed.random.fork("copies");
  /** The hosts that run the cluster's real members. Cloned machines are not included. */
  readonly members: SimNode[] = [...this.hosts];
  #addedMachineCount = 0;

  get leaderHost(): SimNode {
    const leader = this.members.find((host) => host.status()?.role === "leader");
    requireInvariant(leader !== undefined, "Liveness", () => "a healthy cluster has no leader");
    return leader;
  }

  peersOf(host: SimNode): SimNode[] {
    return this.members.filter((other) => other !== host);
  }

  /** Adds a machine with the configuration of `host` and a blank disk, without starting it. */
  addMachineLike({ settings: { name, initialCluster } }: SimNode): SimNode {
    this.#addedMachineCount += 1;
    return this.addHost({ name, initialCluster, machine: `${name}-vm${this.#addedMachineCount}` });
  }

  /** Kills the process or cuts the power, and starts the host again. */
  async restart(host: SimNode): Promise<void> {
    host.crash(this.random.chance(0.6));
    await this.testbed.runFor(this.random.pick([1, 30, 1500, 7000]) * this.random.unit());
    host.start();
  }

  /** Writes `count` new keys, and lets the followers learn that they are committed. */
  async writeNewKeys(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const key = `key/${this.acknowledgedKeys.length}`;
      await this.requestWithRetries((client) => client.put(key, "x".repeat(400)));
      this.acknowledgedKeys.push(key);
    }
    await this.testbed.runFor(300);
  }

  /**
   * Waits until `hosts` are connected to each other, agree on a leader, and have committed that
   * leader's whole log.
   */
  untilHealthy(hosts: readonly SimNode[] = this.members): Promise<void> {
    return this.until(`${hosts.map(({ settings }) => settings.machine).join()} work`, () => {
      const statuses = hosts.flatMap((host) => host.status() ?? []);
      const leader = statuses.find(({ role }) => role === "leader");
      if (leader === undefined || statuses.length < hosts.length) return false;
      const ids = statuses.map(({ nodeId }) => nodeId);
      return statuses.every(
        ({ leaderId, commitIndex, peers }) =>
          leaderId === leader.nodeId &&
          commitIndex === leader.lastLogIndex &&
          peers.every(({ id, connected }) => connected || !ids.includes(id)),
      );
    });
  }

  /**
   * Checks that `host`, which was started from a copied disk `image`, takes no part in Raft. The
   * simulation fails if the host follows a leader, or if its term, vote or last index differs from
   * the image's. Returns a function that stops the checking.
   */
  monitorNonParticipation(host: SimNode, { disk: image }: MemberData): () => void {
    const monitor = { isOn: true };
    const check = (): void => {
      if (!monitor.isOn) return;
      const { hardState, lastIndex } = host.data.disk;
      const isUntouched =
        hardState.currentTerm === image.hardState.currentTerm &&
        hardState.votedFor === image.hardState.votedFor &&
        lastIndex === image.lastIndex;
      requireInvariant(
        isUntouched && (host.status()?.leaderId ?? null) === null,
        "Admission",
        () => `the copy on ${host.settings.machine} has voted or followed a leader`,
      );
      this.testbed.after(CHECK_INTERVAL_MS, check);
    };
    check();
    return () => {
      monitor.isOn = false;
    };
  }

  /**
   * Waits until the status of `host` shows that a peer refused its connection because `host` runs
   * on a copied data directory. The check looks for `member replace`, the command that the peer's
   * error message recommends.
   */
  async untilRefused(host: SimNode): Promise<void> {
    await this.until(`${host.settings.machine} reports that it is a copy`, () =>
      (host.status()?.peers ?? []).some(({ refusal }) =>
        (refusal ?? "").includes("member replace"),
      ),
    );
    await this.testbed.runFor(CHECK_INTERVAL_MS);
  }
}

/** Kills `host`, and gives it a new disk with the contents of `image`. */
export function installImage(host: SimNode, image: MemberData): void {
  host.swapDisk(new SimVolume(image.copy()));
}
