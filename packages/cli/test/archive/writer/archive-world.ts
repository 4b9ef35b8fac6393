/** Archivers, a cluster and a target in virtual time. Every change of the target is checked. */
import assert from "node:assert/strict";

import { BackupDecoder, decodeSegment } from "@quorate/wire/backup";
import { SeededRandom } from "@quorate/wire/random";

import { TargetError } from "../../../src/archive/target.ts";
import { type Branch, ModelCluster, serialOf } from "./model-cluster.ts";
import { SimArchiver, type ArchiverEnvironment } from "./sim-archiver.ts";
import { VirtualClock } from "./virtual-clock.ts";

/** A full backup or a segment. `serials` identify the entries that end at `index`. */
interface Part {
  readonly folder: string;
  readonly isFull: boolean;
  readonly index: number;
  readonly serials: readonly string[];
}

export class ArchiveWorld implements ArchiverEnvironment {
  readonly clock = new VirtualClock();
  readonly cluster = new ModelCluster(this.clock);
  readonly objects = new Map<string, Uint8Array>();
  readonly archivers: SimArchiver[] = [];
  readonly random: SeededRandom;
  retentionMs: number;
  isTargetUp = true;
  isTargetFull = false;
  hasRoomForBackup = true;
  lostReplies = 0;
  backupMs = 300;
  onChange: (by: SimArchiver, name: string) => void = () => undefined;
  readonly #parts = new Map<string, Part>();

  constructor(seed: number | string, retentionMs = 86_400_000) {
    this.random = new SeededRandom(`archiver/${seed}`);
    this.retentionMs = retentionMs;
  }

  start(host = "a", retentionMs: number | null = this.retentionMs): SimArchiver {
    const archiver = new SimArchiver(this, host, retentionMs);
    this.archivers.push(archiver);
    return archiver;
  }

  /** Lets time pass, with a write every `everyMs`. */
  async write(durationMs: number, everyMs = 200, bytes = 0): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= everyMs) {
      if (this.cluster.isUp) this.cluster.write(bytes);
      await this.clock.pass(everyMs);
    }
  }

  names(pattern: RegExp): string[] {
    return [...this.objects.keys()].filter((name) => pattern.test(name)).toSorted();
  }

  /** The indexes of `branch` that a full backup and contiguous segments of one folder lead to. */
  restorable(branch: Branch = this.cluster.branch): Set<number> {
    const reached = new Set<number>();
    for (const parts of Map.groupBy(this.#parts.values(), ({ folder }) => folder).values()) {
      const own = parts.filter(
        (part) => belongsTo(part, branch) && part.folder.includes(branch.origin),
      );
      const segments = own.filter(({ isFull }) => !isFull);
      const entries = new Set(
        segments.flatMap(({ index, serials }) => serials.map((_, at) => index - at)),
      );
      for (const { index } of own.filter(({ isFull }) => isFull)) {
        for (let at = index; at === index || entries.has(at); at++) reached.add(at);
      }
    }
    return reached;
  }

  /** For a failure's message. */
  get story(): string {
    return this.archivers
      .flatMap(({ lines }, at) => lines.map((line) => `${at}: ${line}`))
      .join("\n");
  }

  get isCurrent(): boolean {
    return this.restorable().has(this.cluster.branch.log.length);
  }

  store(name: string, bytes: Uint8Array): void {
    if (this.isTargetFull || (!this.hasRoomForBackup && name.endsWith(".snap"))) {
      throw new TargetError("unreachable", "the disk is full");
    }
    this.objects.set(name, bytes);
    const part = decodePart(name, bytes);
    if (part !== null) this.#parts.set(name, part);
    const parts = [...this.#parts.values()].filter(({ folder }) => name.startsWith(`${folder}/`));
    const isPure = this.cluster.branches.some((branch) =>
      parts.every((one) => belongsTo(one, branch)),
    );
    assert.ok(isPure, `${name} mixes two lineages`);
    if (!name.endsWith("/head")) return;
    const { index } = decodeSegment(bytes).header;
    const isBacked = parts.length === 0 || parts.some((one) => one.index >= index);
    assert.ok(isBacked, "the head is ahead");
  }

  /** Flips a late bit, which neither a listing nor a header shows. */
  damage(name: string): void {
    const bytes = Buffer.from(this.objects.get(name) ?? assert.fail(name));
    bytes.writeUInt8(bytes.readUInt8(bytes.length - 2) ^ 1, bytes.length - 2);
    this.remove(name, false);
    this.objects.set(name, bytes);
  }

  /** With `isChecked`, fails if this loses a state that the cluster had within the retention. */
  remove(name: string, isChecked = true): void {
    const part = this.#parts.get(name);
    const branches = this.cluster.branches.filter(
      (branch) => part !== undefined && isChecked && belongsTo(part, branch),
    );
    const before = branches.map((branch) => this.restorable(branch));
    this.objects.delete(name);
    this.#parts.delete(name);
    for (const [at, branch] of branches.entries()) {
      const successor = this.cluster.branches[this.cluster.branches.indexOf(branch) + 1];
      const endedAtMs = successor?.log.find((entry) => !branch.log.includes(entry))?.atMs;
      const after = this.restorable(branch);
      for (const index of [...(before[at] ?? [])].filter((one) => !after.has(one))) {
        const untilMs = branch.log[index]?.atMs ?? endedAtMs ?? Infinity;
        const isExpired = untilMs <= this.clock.nowMs() - this.retentionMs;
        assert.ok(isExpired, `deleting ${name} loses index ${index}`);
      }
    }
  }
}

function decodePart(name: string, bytes: Uint8Array): Part | null {
  const folder = name.split("/", 2).join("/");
  if (name.endsWith(".seg")) {
    const { header, entries } = decodeSegment(bytes);
    const serials = entries.map(({ data }) => serialOf(data));
    return { folder, isFull: false, index: header.index, serials };
  }
  if (!name.endsWith(".snap")) return null;
  const decoder = new BackupDecoder();
  decoder.write(bytes);
  const { index, stateHash } = decoder.finish().header;
  return { folder, isFull: true, index, serials: [stateHash] };
}

/** Serials are unique, so the last entry decides. */
function belongsTo({ index, serials }: Part, { log }: Branch): boolean {
  const entry = log[index - 1];
  return entry !== undefined && serialOf(entry.data) === serials.at(-1);
}
