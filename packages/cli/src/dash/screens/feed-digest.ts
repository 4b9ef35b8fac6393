import type { FeedLine } from "../../dash-state/event-feed.ts";

/** Routine events of one kind form a burst if they follow its first within this time. */
const BURST_MS = 2000;

/**
 * The feed for a small panel, where routine events would push an election out of sight: only the
 * last commit, and the first line of each burst, which says how many follow.
 */
export function digestOf(feed: readonly FeedLine[]): readonly FeedLine[] {
  const lastCommit = feed.findLast(({ committed }) => committed !== null);
  const shown: { readonly line: FeedLine; more: number }[] = [];
  const bursts = new Map<string, (typeof shown)[number]>();
  for (const line of feed) {
    if (line.committed !== null && line !== lastCommit) continue;
    const routine = routineOf(line);
    const burst = routine === null ? undefined : bursts.get(routine);
    if (burst !== undefined && line.atMs - burst.line.atMs < BURST_MS) {
      burst.more += line.times;
      continue;
    }
    const first = { line, more: 0 };
    shown.push(first);
    // A connection that is lost after others were regained is news, and so is the reverse.
    if (line.kind === "peerConnected") bursts.delete("peerDisconnected");
    if (line.kind === "peerDisconnected") bursts.delete("peerConnected");
    if (routine !== null) bursts.set(routine, first);
  }
  return shown.map(({ line, more }) =>
    more === 0 ? line : { ...line, text: `${line.text} (+${more} similar)` },
  );
}

/** What the lines of one burst have in common; null if the line is never merged. */
function routineOf({ kind, severity, text }: FeedLine): string | null {
  if (kind === "peerRefused") return text;
  if (kind === "peerConnected") return severity === "info" ? kind : null;
  return kind === "peerDisconnected" || kind === "persistSlow" ? kind : null;
}
