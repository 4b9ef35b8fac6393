import type { LogIndex, Term } from "../protocol/ids.ts";
import type { SurvivorLog } from "../protocol/recovery.ts";

/**
 * Chooses which surviving node's log to keep when recovering from a lost quorum. Only logs that
 * contain every entry known to be committed are considered, and the most up-to-date of them wins
 * (Raft §5.4.1). Being up to date is not enough: among fewer nodes than a quorum, the most
 * up-to-date log may lack a committed entry (Raft Figure 8). In a tie, the first in `logs` wins.
 * `logs` must not be empty.
 */
export function bestLog(logs: readonly SurvivorLog[]): SurvivorLog {
  const highestCommitLog = logs.reduce((a, b) => (b.commitIndex > a.commitIndex ? b : a));
  return logs
    .filter((log) => containsCommittedEntry(log, highestCommitLog))
    .reduce((a, b) => (isMoreUpToDate(b, a) ? b : a));
}

/** How many entries at the end of `log` are missing from `best`, and may have been committed. */
export function divergentEntries(log: SurvivorLog, best: SurvivorLog): number {
  // `best` has committed an entry from a term later than any in `log`. That term's leader had every
  // entry committed before it (Raft §5.4.3). So `log` has no committed entry that `best` lacks.
  if (log.lastLogTerm < best.commitTerm) return 0;
  const bestSpans = termSpans(best);
  const matchIndexes = termSpans(log).map(({ term, last }) =>
    Math.min(last, bestSpans.find((span) => span.term === term)?.last ?? 0),
  );
  const committedMatchIndex =
    log.lastLogTerm === best.commitTerm ? Math.min(log.lastLogIndex, best.commitIndex) : 0;
  return log.lastLogIndex - Math.max(log.commitIndex, committedMatchIndex, ...matchIndexes);
}

function isMoreUpToDate(a: SurvivorLog, b: SurvivorLog): boolean {
  if (a.lastLogTerm !== b.lastLogTerm) return a.lastLogTerm > b.lastLogTerm;
  return a.lastLogIndex > b.lastLogIndex;
}

function containsCommittedEntry(
  log: SurvivorLog,
  { commitIndex, commitTerm }: SurvivorLog,
): boolean {
  if (log.commitIndex >= commitIndex) return true;
  return termSpans(log).some(
    ({ term, first, last }) => term === commitTerm && first <= commitIndex && commitIndex <= last,
  );
}

interface TermSpan {
  readonly term: Term;
  readonly first: LogIndex;
  readonly last: LogIndex;
}

function termSpans({ logTail, lastLogIndex }: SurvivorLog): TermSpan[] {
  let last = lastLogIndex - logTail.reduce((sum, { count }) => sum + count, 0);
  return logTail.map(({ term, count }) => {
    last += count;
    return { term, first: last - count + 1, last };
  });
}
