import { isRestoredFrom } from "@quorate/wire/founding";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimBackup } from "./sim-backup.ts";
import { simBackup } from "./sim-backup.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { SimBootstrapHosts } from "./sim-bootstrap-hosts.ts";

/** How long to wait for running `init` commands to end. It exceeds their timeouts. */
const INIT_COMMANDS_WAIT_MS = 20_000;
const BACKUP_NAMES = ["monday", "tuesday"] as const;

/**
 * Simulates operators who race to restore two different backups. Once a restore has begun, some
 * also run a plain `init`, which asks for an empty cluster.
 */
export class CompetingRestores {
  readonly #site: SimBootstrapHosts;
  readonly #backups: readonly SimBackup[] = BACKUP_NAMES.map((name) => simBackup({ saved: name }));

  /**
   * @param survivor A node that never loses its disk, and so always shows whether a restore has
   * begun. The first step of a restore stores a record, called a reservation, on the nodes' disks.
   */
  constructor(site: SimBootstrapHosts, survivor: SimNode) {
    this.#site = site;
    const random = site.testbed.random.fork("backups");
    site.chooseBackup = () => {
      const hasRestoreBegun = (survivor.volume.record?.reservations.length ?? 0) > 0;
      return hasRestoreBegun && random.chance(0.3) ? null : random.pick(this.#backups);
    };
  }

  /**
   * Waits for the running `init` commands to end. Any later `init` uses the backup that was
   * restored, or the first backup if none was.
   */
  async waitForInits(): Promise<void> {
    await this.#site.testbed.runFor(INIT_COMMANDS_WAIT_MS);
    this.#site.chooseBackup = () => this.#backups[Math.max(0, this.#restoredIndex())] ?? null;
  }

  /**
   * Checks that the cluster has the data of the backup that it claims to be restored from. Call
   * only while there is a leader.
   */
  async check(): Promise<void> {
    const site = this.#site;
    const { found } = await site.requestWithRetries((client) => client.get("saved"));
    const [value, expected] = [
      Buffer.from(found?.value ?? []).toString(),
      BACKUP_NAMES[this.#restoredIndex()],
    ];
    requireInvariant(
      value === expected,
      "Acknowledged Writes Survive",
      () => `the cluster has "${value}", but its origin is of the backup ${expected}`,
    );
    const revision = site.leaderStatus()?.revision ?? Infinity;
    requireInvariant(revision > 1e15, "One History", () => `the revision is only ${revision}`);
  }

  /**
   * The index in `#backups` of the backup that was restored, or -1. It is found through the
   * cluster's unique id (`origin`), which after a restore ends with the first digits of the
   * backup's id.
   */
  #restoredIndex(): number {
    const originIds = this.#site.hosts.flatMap(({ volume: { member } }) => [
      member?.plan.configuration.origin?.id,
      member?.disk.snapshot.configuration.origin?.id,
    ]);
    return this.#backups.findIndex(({ id }) =>
      originIds.some((origin) => isRestoredFrom(origin, id)),
    );
  }
}
