/** Name of a row of {@link EXIT_CODES}. */
export type ExitReason =
  | "done"
  | "failed"
  | "usage"
  | "notFound"
  | "unreachable"
  | "notApplied"
  | "outcomeUnknown"
  | "conditionFalse"
  | "checkFailed"
  | "localConflict"
  | "denied"
  | "interrupted"
  | "terminated";

interface ExitCode {
  readonly code: number;
  /** What a script may conclude from it. */
  readonly meaning: string;
}

/**
 * Every exit code, shared by the commands, `quorate help exit-codes` and the tests. `notApplied`
 * (5) and `outcomeUnknown` (6) are distinct because a write is safe to retry blindly only after
 * `notApplied`.
 */
export const EXIT_CODES: Readonly<Record<ExitReason, ExitCode>> = {
  done: { code: 0, meaning: "success" },
  failed: { code: 1, meaning: "the command was refused or failed" },
  usage: { code: 2, meaning: "unknown command or flag, or an invalid value" },
  notFound: { code: 3, meaning: "not found: no such key, lease, node or local cluster" },
  unreachable: { code: 4, meaning: "no node could be reached" },
  notApplied: {
    code: 5,
    meaning: "nodes are running, but none accepted the request in time: nothing was applied",
  },
  outcomeUnknown: {
    code: 6,
    meaning: "the request was sent but got no reply: it may or may not be applied",
  },
  conditionFalse: { code: 7, meaning: "the condition of a conditional write was false" },
  checkFailed: { code: 8, meaning: "a check failed, a wait timed out, or lock --wait gave up" },
  localConflict: {
    code: 9,
    meaning: "local conflict: a port is in use, the cluster has other nodes, or a folder is locked",
  },
  denied: {
    code: 10,
    meaning: "denied: the credentials are missing or not accepted, or lack a permission",
  },
  interrupted: { code: 130, meaning: "interrupted (SIGINT)" },
  terminated: { code: 143, meaning: "terminated (SIGTERM)" },
};

export function exitCodeOf(reason: ExitReason): number {
  return EXIT_CODES[reason].code;
}

/** The table as `quorate help exit-codes` prints it. */
export function describeExitCodes(): string {
  const rows = Object.values(EXIT_CODES).map(
    ({ code, meaning }) => `  ${String(code).padStart(3)}  ${meaning}`,
  );
  return `Exit codes\n${rows.join("\n")}\n`;
}
