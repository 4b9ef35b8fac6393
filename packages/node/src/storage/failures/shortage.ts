/** An exhausted resource, such as disk space. The node waits for it and resumes automatically. */
export interface Shortage {
  /** Which resource is exhausted, as a clause: "the disk is full". */
  readonly what: string;
  /** What an operator can do about it. */
  readonly remedy: string;
  /**
   * True if the resource is disk space or quota. A write that failed for this reason had no effect.
   */
  readonly isOfRoom: boolean;
}

const DISK_FULL: Shortage = {
  what: "the disk is full",
  remedy: "Free up disk space or inodes (df -h, df -i)",
  isOfRoom: true,
};

const OUT_OF_MEMORY: Shortage = {
  what: "the machine is out of memory",
  remedy: "Stop other memory-intensive processes, or give the node more memory",
  isOfRoom: false,
};

const SHORTAGES: Readonly<Record<string, Shortage>> = {
  SQLITE_FULL: DISK_FULL,
  ENOSPC: DISK_FULL,
  EDQUOT: {
    what: "the user's disk quota is exhausted",
    remedy: "Delete some of this user's files, or raise the quota (quota -s)",
    isOfRoom: true,
  },
  EMFILE: {
    what: "this process has no free file descriptor",
    remedy: "Raise the open file limit (ulimit -n), or reduce the number of clients",
    isOfRoom: false,
  },
  ENFILE: {
    what: "the machine has no free file descriptor",
    remedy: "Stop the processes that have many files open, or raise fs.file-max",
    isOfRoom: false,
  },
  ENOMEM: OUT_OF_MEMORY,
};

/**
 * The exhausted resource that a system or SQLite error `code` indicates, or null if there is none.
 */
export function shortageOf(code: string | null): Shortage | null {
  return code !== null && Object.hasOwn(SHORTAGES, code) ? (SHORTAGES[code] ?? null) : null;
}
