import type { SeededRandom } from "@quorate/wire/random";
import { copyOf } from "../applications/sim-server.ts";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import type { SimHost } from "../founding/sim-host.ts";
import { SimSite } from "../founding/sim-site.ts";
import type { MemberData } from "../disk/sim-volume.ts";
import { SimVolume } from "../disk/sim-volume.ts";

const CHECK_INTERVAL_MS = 100;

/** A cluster whose machines an operator snapshots, clones, reverts and moves. */
export class CopySite {
  readonly site: SimSite;
  readonly random: SeededRandom;
  /** The hosts that run the members. A clone is not one of them. */
  readonly members: SimHost[];
  readonly #written: string[] = [];
  #machines = 0;

  constructor(seed: number, size: number, onEvent: ((line: string) => void) | null) {
    this.site = new SimSite(seed, size, onEvent);
    this.random = this.site.stage.random.fork("copies");
    this.members = [...this.site.hosts];
  }

  get leader(): SimHost {
    const leader = this.members.find((host) => host.status()?.role === "leader");
    requireInvariant(leader !== undefined, "Liveness", () => "a healthy cluster has no leader");
    return leader;
  }

  peersOf(host: SimHost): SimHost[] {
    return this.members.filter((other) => other !== host);
  }

  /** Another machine with the configuration of `host`, and a blank disk. It is down. */
  addMachineLike({ settings: { name, initialCluster } }: SimHost): SimHost {
    this.#machines += 1;
    return this.site.addHost({ name, initialCluster, machine: `${name}-vm${this.#machines}` });
  }

  /** Blocks the traffic between `host` and `others` until the returned function is called. */
  cut(host: SimHost, others: readonly SimHost[]): () => void {
    const machines = others.map(({ settings }) => settings.machine);
    return this.site.stage.cut(host.settings.machine, machines);
  }

  /** Kills the process or cuts the power, and starts the host again. */
  async restart(host: SimHost): Promise<void> {
    host.crash(this.random.chance(0.6));
    await this.site.stage.runFor(this.random.pick([1, 30, 1500, 7000]) * this.random.unit());
    host.start();
  }

  /** Writes `count` new keys, and lets the followers learn that they are committed. */
  async write(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const key = `key/${this.#written.length}`;
      await this.site.request((client) => client.put(key, "x".repeat(400)));
      this.#written.push(key);
    }
    await this.site.stage.runFor(300);
  }

  async checkWrites(): Promise<void> {
    const keys = this.#written;
    const found = await this.site.request((client) =>
      Promise.all(keys.map((key) => client.get(key))),
    );
    const lost = keys.filter((_key, at) => (found[at]?.found ?? null) === null);
    requireInvariant(
      lost.length === 0,
      "Acknowledged Writes Survive",
      () => `lost: ${lost.join()}`,
    );
  }

  /** Waits until `hosts` are connected to each other, and have committed the log of one leader. */
  untilHealthy(hosts: readonly SimHost[] = this.members): Promise<void> {
    return this.site.until(`${hosts.map(({ settings }) => settings.machine).join()} work`, () => {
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

  /** Fails the run if `host` takes part in Raft with `image`, until the returned function is called. */
  forbid(host: SimHost, { disk: image }: MemberData): () => void {
    const monitor = { isOn: true };
    const check = (): void => {
      if (!monitor.isOn) return;
      const { hardState, lastIndex } = dataOf(host).disk;
      const isUntouched =
        hardState.currentTerm === image.hardState.currentTerm &&
        hardState.votedFor === image.hardState.votedFor &&
        lastIndex === image.lastIndex;
      requireInvariant(
        isUntouched && (host.status()?.leaderId ?? null) === null,
        "Admission",
        () => `the copy on ${host.settings.machine} has voted or followed a leader`,
      );
      this.site.stage.after(CHECK_INTERVAL_MS, check);
    };
    check();
    return () => {
      monitor.isOn = false;
    };
  }

  /** Waits until the status of `host` says that it is a copy, and names the repair. */
  async untilRefused(host: SimHost): Promise<void> {
    await this.site.until(`${host.settings.machine} reports that it is a copy`, () =>
      (host.status()?.peers ?? []).some(({ refusal }) =>
        (refusal ?? "").includes("member replace"),
      ),
    );
    await this.site.stage.runFor(CHECK_INTERVAL_MS);
  }
}

export function dataOf({ volume, settings }: SimHost): MemberData {
  requireInvariant(volume.member !== null, "Liveness", () => `${settings.machine} has no data`);
  return volume.member;
}

/** What a snapshot of the disk holds: everything that is durable now. */
export function imageOf(data: MemberData): MemberData {
  const { disk, files, identity } = copyOf({ ...data, files: data.snapshots });
  files.crash();
  return { ...data, disk, identity, snapshots: files };
}

/** Kills `host`, and gives it a new disk with the contents of `image`. */
export function install(host: SimHost, image: MemberData): void {
  const volume = new SimVolume(() => undefined);
  volume.member = imageOf(image);
  host.swapDisk(volume);
}
