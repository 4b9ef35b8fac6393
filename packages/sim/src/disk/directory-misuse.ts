import { configurationOf } from "@quorate/wire";
import { bootstrapDirectory } from "@quorate/node/internal/storage/directory/bootstrap-directory";
import { StorageError } from "@quorate/node/internal/storage/failures/storage-error";
import { StorageLoop } from "@quorate/node/internal/storage/thread/storage-loop";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SqliteDirectory } from "./sqlite-directory.ts";

/**
 * Checks that a second process cannot open a data directory that is in use (rule 60 in
 * docs/internals/raft-rules.md).
 */
export function requireNoSecondProcess({ databasePath, label }: SqliteDirectory): void {
  let outcome = "nothing";
  const second = new StorageLoop(
    {
      report: (report) => {
        if (report.kind === "refused") outcome = report.error.code;
        else if (report.kind === "opened") outcome = "opened";
      },
      takeQueuedRequest: () => null,
      nowMs: () => 0,
      random: { below: () => 0 },
      after: () => ({ cancel: () => undefined }),
    },
    { databasePath, expect: {}, sizeMaxBytes: null },
  );
  second.open();
  requireInvariant(
    outcome === "locked",
    "Storage As Modelled",
    () => `${label} is in use, but a second process got: ${outcome}; expected locked`,
  );
}

/**
 * Checks that an existing data directory cannot be bootstrapped again, even when no process has it
 * open (rule 38).
 */
export function requireNoSecondBootstrap({ folder, nodeId, label }: SqliteDirectory): void {
  let outcome = "done";
  try {
    bootstrapDirectory({
      directory: folder,
      clusterId: "sim",
      nodeId,
      configuration: configurationOf({ voters: [] }),
      addresses: new Map(),
    });
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    outcome = error.code;
  }
  requireInvariant(
    outcome === "alreadyBootstrapped",
    "Storage As Modelled",
    () => `a second bootstrap of ${label} returned: ${outcome}`,
  );
}
