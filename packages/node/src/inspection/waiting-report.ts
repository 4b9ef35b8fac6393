import type { Reservation } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";
import type { Database } from "better-sqlite3";

import type { StoredWaitingRecord } from "../storage/directory/blank-directory.ts";
import { readStoredRecord, WAITING_FILE } from "../storage/directory/blank-directory.ts";
import { fromSystemError } from "../storage/failures/storage-error.ts";
import type { DirectoryReport, Fact } from "./directory-report.ts";
import type { StoppedDirectory } from "./stopped-directory.ts";

/**
 * Describes the directory of a node that has no data yet.
 *
 * @throws StorageError `damaged`, `full` or `io`.
 */
export function waitingReport(directory: StoppedDirectory): DirectoryReport {
  const record = readWaitingRecord(directory);
  const { nodeId = null, clusterId = null } = record ?? {};
  const name = record === null ? "unnamed" : `${nodeId} of cluster ${clusterId}`;
  const reservation = record?.reservations[0];
  const facts: Fact[] = [
    {
      label: "node",
      text: `${name}, waiting: it has no data`,
      fields: { state: "waiting", nodeId, clusterId },
    },
    reservationFact(reservation),
  ];
  return { verdict: "intact", problem: null, facts, advice: [adviceFor(reservation)] };
}

/**
 * Describes the node's reservation, if any. A reservation is the promise that a node makes during
 * `quorate init`: to create a cluster with a given set of initial members (`founders`).
 */
function reservationFact(reservation: Reservation | undefined): Fact {
  const founders = reservation?.founders.map(({ id }) => id) ?? [];
  const backupId = reservation?.restore?.backupId ?? null;
  const cluster = backupId === null ? "an empty cluster" : `a restore of backup ${backupId}`;
  const text = reservation === undefined ? "no" : `for ${cluster}, on ${founders.join(", ")}`;
  return { label: "reserved", text, fields: { founders, backupId } };
}

function adviceFor(reservation: Reservation | undefined): string {
  if (reservation === undefined) {
    return "Once started, the node joins its cluster, or waits for quorate init if there is none.";
  }
  const command = reservation.restore === undefined ? "quorate init" : "quorate init --from FILE";
  return `The cluster's creation did not finish here. Start the nodes, and repeat: ${command}`;
}

function readWaitingRecord(directory: StoppedDirectory): StoredWaitingRecord | null {
  const path = directory.copyDatabase(WAITING_FILE, ["-journal"]);
  let database: Database | null = null;
  try {
    database = new SqliteDatabase(path);
    // A node that was killed at its first start may not have created the table.
    const isEmpty = database.prepare("SELECT 1 FROM sqlite_master").get() === undefined;
    return isEmpty ? null : readStoredRecord(database, directory.path);
  } catch (error) {
    throw directory.translateError(fromSystemError(path, "reading it", error));
  } finally {
    database?.close();
  }
}
