import type { Transaction } from "@quorate/wire";
import { addedBytes } from "../request-traits.ts";
import type { WriteRequest } from "./write-requests.ts";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import { LOG_RESERVE_BYTES } from "../../driver/snapshot-taker.ts";

/** A write's size in the log, without its keys and values. */
export const WRITE_OVERHEAD_BYTES = 64;
/**
 * While a snapshot is being written, the log may grow only by a limited number of bytes: the
 * allowance. Writes beyond the allowance use a reserve of `LOG_RESERVE_BYTES`. One connection may
 * take only this fraction of what is left of the reserve, so the reserve never runs out.
 */
const RESERVE_SHARE = 1 / 128;

interface AllowanceUsage {
  readonly snapshotIndex: number;
  /** The size of the writes accepted during this snapshot, including those that are not applied yet. */
  admittedBytes: number;
  reserveUsedBytes: number;
  readonly reserveUsedByAddress: Map<string, number>;
}

/**
 * Limits how much a leader's log may grow while a snapshot is being written. The allowance
 * (`allowedSoFarBytes`) grows as more of the snapshot is written. Once the allowance is used up,
 * each connection may still take a small share of the reserve. So a connection that writes little
 * is not blocked when the allowance stops growing, for example during the snapshot's final fsync.
 */
export class LogAllowance {
  readonly #driver: Pick<RaftDriver<unknown>, "logGrowth" | "live">;
  #usage: AllowanceUsage | null = null;

  constructor(driver: Pick<RaftDriver<unknown>, "logGrowth" | "live">) {
    this.#driver = driver;
  }

  /** Counts a write that adds `sizeBytes`. Returns false if it must wait. */
  tryAdmit(address: string, sizeBytes: number): boolean {
    const growth = this.#driver.logGrowth;
    if (growth === null || this.#driver.live.role !== "leader") return true;
    const { snapshotIndex, appliedBytes, allowedSoFarBytes } = growth;
    if (this.#usage?.snapshotIndex !== snapshotIndex) {
      const reserveUsedByAddress = new Map<string, number>();
      this.#usage = { snapshotIndex, admittedBytes: 0, reserveUsedBytes: 0, reserveUsedByAddress };
    }
    const usage = this.#usage;
    const bytes = sizeBytes + WRITE_OVERHEAD_BYTES;
    const usedBytes = Math.max(usage.admittedBytes, appliedBytes);
    if (usedBytes - usage.reserveUsedBytes >= allowedSoFarBytes) {
      const connectionReserveBytes = (usage.reserveUsedByAddress.get(address) ?? 0) + bytes;
      if (
        connectionReserveBytes >
        (allowedSoFarBytes + LOG_RESERVE_BYTES - usedBytes) * RESERVE_SHARE
      ) {
        return false;
      }
      usage.reserveUsedByAddress.set(address, connectionReserveBytes);
      usage.reserveUsedBytes += bytes;
    }
    usage.admittedBytes = usedBytes + bytes;
    return true;
  }
}

/**
 * The size of the keys and values that a write puts into the log, including those that it only
 * compares or deletes.
 */
export function loggedBytes(request: WriteRequest): number {
  if (request.type === "Txn") return transactionBytes(request.transaction);
  return request.type === "Delete" ? request.key.length : addedBytes(request);
}

function transactionBytes({ compare, success, failure }: Transaction): number {
  let bytes = 0;
  for (const { key, operand } of compare) {
    bytes += key.length + (operand instanceof Uint8Array ? operand.length : 0);
  }
  for (const steps of [success, failure]) {
    for (const step of steps) {
      if (step.kind === "txn") bytes += transactionBytes(step);
      else bytes += step.key.length + (step.kind === "put" ? step.value.length : 0);
    }
  }
  return bytes;
}
