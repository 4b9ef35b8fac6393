import assert from "node:assert/strict";

import type { Epoch, LineagePosition, LogEntry, ReadEntriesReply } from "@quorate/wire";
import { BackupEncoder, type BackupSummary } from "@quorate/wire/backup";

import { readAppliedEntries } from "../../../../node/src/service/backup/applied-entries.ts";
import type { VirtualClock } from "./virtual-clock.ts";

/** One line of committed entries. A revert or a restore begins another. */
export interface Branch {
  readonly origin: string;
  readonly replaces: readonly string[];
  /** Entry 1 first. Each has unique data, and adds one revision. */
  readonly log: (LogEntry & { readonly atMs: number })[];
  epochs: Epoch[];
}

/** A committed log, served by the node's own handler of ReadEntries. */
export class ModelCluster {
  branch: Branch = { origin: "o0", replaces: [], log: [], epochs: [] };
  readonly branches: Branch[] = [this.branch];
  isUp = true;
  hasApplication = false;
  machine: { version: number; dependsOnCalls: boolean } | null = null;
  /** The clock offsets of the leader, and of the follower that sends the backups. */
  clockErrorMs = 0;
  followerErrorMs = 0;
  isLeaderRead = true;
  /** It replies as a node of 0.3.0 does. */
  isReleased = false;
  readonly #clock: VirtualClock;
  #compacted = 0;
  #serial = 0;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
    this.elect();
  }

  write(bytes = 0): void {
    this.#append(this.branch.log.at(-1)?.term ?? 1, bytes);
  }

  elect(): void {
    const { log, epochs } = this.branch;
    this.#append((log.at(-1)?.term ?? 0) + 1, 0);
    epochs.push({ number: epochs.length + 1, id: this.#serial, revision: log.length - 1 });
  }

  compact(): void {
    this.#compacted = this.branch.log.length;
  }

  /** All disks return to an earlier time, so the next leader reuses a term. */
  revert(lostEntries: number): void {
    const log = this.branch.log.slice(0, Math.max(1, this.branch.log.length - lostEntries));
    const epochs = this.branch.epochs.filter(({ revision }) => revision < log.length);
    this.#begin({ ...this.branch, log, epochs });
  }

  restore(): void {
    const replaces = [this.branch.origin, ...this.branch.replaces];
    this.#begin({ origin: `o${this.branches.length}`, replaces, log: [], epochs: [] });
  }

  read(after: LineagePosition | null): ReadEntriesReply {
    const { log, epochs, origin, replaces } = this.branch;
    const replies: Parameters<Parameters<typeof readAppliedEntries>[2]>[0][] = [];
    readAppliedEntries(
      {
        identity: { clusterId: "c" },
        driver: {
          lastApplied: log.length,
          termAt: (index) => (index < this.#compacted ? null : (log[index - 1]?.term ?? null)),
          sizeAt: (index) =>
            index <= this.#compacted ? 0 : 32 + (log[index - 1]?.data.length ?? 0),
          readEntries: (from, to, done) => done(log.slice(from - 1, to)),
          view: () => ({
            role: this.isLeaderRead ? "leader" : "follower",
            origin: { id: origin, replaces, founders: [] },
          }),
        },
        store: {
          revision: this.revision,
          epochs,
          hasApplication: this.hasApplication,
          machine: this.machine,
          level: 7,
        },
        wallMs: () => this.wallMs(this.isLeaderRead),
      },
      { type: "ReadEntries", requestId: 1, after },
      (reply) => replies.push(reply),
    );
    const [reply] = replies;
    assert.ok(reply !== undefined && "type" in reply && reply.type === "ReadEntriesReply");
    const { summary: _, ...released } = reply;
    return this.isReleased ? released : reply;
  }

  /** Its state hash is the data of its last entry. */
  backup(): { summary: BackupSummary; bytes: Buffer } {
    const { log, origin, replaces } = this.branch;
    const { index, term, data } = log.at(-1) ?? assert.fail();
    const point = { clusterId: "c", origin, replaces, node: "n1", index, term, revision: index };
    const store = {
      keys: 0,
      leases: 0,
      users: 0,
      hasApplication: this.hasApplication,
      contentVersion: 1,
    };
    const stamp = { timeMs: this.wallMs(false), stateHash: serialOf(data), isStale: false };
    const encoder = new BackupEncoder({ ...point, ...store, ...stamp });
    const { trailer, summary } = encoder.finish();
    return { summary, bytes: Buffer.concat([encoder.start, trailer]) };
  }

  get revision(): number {
    return this.branch.log.length;
  }

  wallMs(isLeader = true): number {
    return Math.round(
      1.8e12 + this.#clock.nowMs() + (isLeader ? this.clockErrorMs : this.followerErrorMs),
    );
  }

  #begin(branch: Branch): void {
    this.branch = branch;
    this.branches.push(branch);
    this.#compacted = Math.min(this.#compacted, branch.log.length);
    this.elect();
  }

  #append(term: number, bytes: number): void {
    const { log } = this.branch;
    this.#serial += 1;
    const data = Buffer.alloc(4 + bytes);
    data.writeUInt32BE(this.#serial);
    log.push({ index: log.length + 1, term, kind: "command", data, atMs: this.#clock.nowMs() });
  }
}

export function serialOf(data: Uint8Array): string {
  return Buffer.from(data.subarray(0, 4)).toString("hex");
}
