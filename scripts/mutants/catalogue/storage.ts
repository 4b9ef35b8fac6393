import type { Mutant } from "../mutant.ts";

/** Storage and the process: rules 54 to 61. */
export const STORAGE_MUTANTS: readonly Mutant[] = [
  {
    rule: 54,
    name: "full-disk-takes-writes",
    file: "packages/node/src/service/disk/disk.ts",
    find: 'state === "ok" ||',
    replace: "true ||",
  },
  {
    rule: 55,
    name: "sync-is-skipped",
    file: "packages/node/src/storage/log/wal-file.ts",
    find: "fs.fdatasyncSync(this.#descriptor);",
    replace: "",
  },
  {
    rule: 56,
    name: "commit-point-ahead-of-its-entries",
    file: "packages/node/src/raft/persistence.ts",
    find: "this.#firstUnsubmittedIndex, log.lastIndex",
    replace: "this.#firstUnsubmittedIndex, log.lastIndex - 1",
  },
  {
    rule: 57,
    name: "new-folder-is-not-synced",
    file: "packages/node/src/storage/directory/bootstrap-directory.ts",
    find: "  syncFolder(directory);",
    replace: "",
  },
  {
    rule: 58,
    name: "votes-below-its-floor",
    file: "packages/node/src/raft/request-vote.ts",
    find: "isAsUpToDate(candidateLastEntry, state.voteFloor)",
    replace: "true",
  },
  {
    rule: 59,
    name: "acknowledges-before-the-disk",
    file: "packages/node/src/raft/append-entries.ts",
    find: "state.sendWhenDurable(from, reply, matchIndex)",
    replace: "state.send(from, reply)",
  },
  {
    rule: 60,
    name: "two-processes-in-one-directory",
    file: "packages/node/src/storage/log/open-database.ts",
    find: 'database.pragma("locking_mode = EXCLUSIVE");',
    replace: "",
  },
  {
    rule: 61,
    name: "a-stop-hands-nothing-over",
    file: "packages/node/src/server/hand-over.ts",
    find: "tries < HAND_OVER_TRIES",
    replace: "false",
  },
];
