import { reportSecurity } from "../../cluster/health/security-report.ts";
import { prefixThatFits, printable, truncate, widthOf } from "./format.ts";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";

/** Rewrites the `quorate ...` commands in a text, so that they can be pasted into the user's shell. */
type CommandRewriter = (text: string) => string;

/** The cluster's state as sentences, for small terminals and screen readers. */
export function clusterStateSentences({
  view,
  rewriteCommands,
}: {
  readonly view: ClusterView;
  /** Rewrites the commands that the sentences suggest. */
  readonly rewriteCommands: CommandRewriter;
}): readonly string[] {
  if (view.health === "connecting") return ["connecting."];
  if (view.health === "waiting") return ["the nodes have no data, and are waiting."];
  if (view.health === "unreachable") return ["no node is reachable."];
  const reasons = view.report.reasons.map((reason) => rewriteCommands(`${printable(reason)}.`));
  const changes = view.rows.flatMap((row) => describeMembershipOrElection(row, rewriteCommands));
  const warnings = reportSecurity(view.report, view.nowMs)?.warnings ?? [];
  return [summary(view), ...reasons, ...changes, ...warnings.map(({ text }) => `${text}.`)];
}

function summary({ report, rows, health, noLeaderForMs }: ClusterView): string {
  const leader =
    report.leader === null
      ? `no leader for ${(noLeaderForMs / 1000).toFixed(1)} s`
      : `leader ${report.leader.id}`;
  const commit = Math.max(0, ...rows.map((row) => row.status?.commitIndex ?? 0));
  const noQuorumNote = health === "noQuorum" ? ` (no quorum: ${report.quorum} needed)` : "";
  return (
    `${leader}, term ${report.term ?? 0}, ${report.upVoterCount}/${report.voterCount} up${noQuorumNote}, ` +
    `commit ${commit}.`
  );
}

/** Describes a membership change or an election that the node is part of. */
function describeMembershipOrElection(
  row: NodeRow,
  rewriteCommands: CommandRewriter,
): readonly string[] {
  switch (row.condition) {
    case "staging":
      return [`${row.id} is a learner, and is catching up to become a voter.`];
    case "leaving":
      return [`${row.id} is leaving the cluster.`];
    case "retired":
      return [
        rewriteCommands(`${row.id} was removed; to delete it: quorate remove-node ${row.id}.`),
      ];
    case "preCandidate":
    case "candidate":
      return [`${row.id} is requesting votes.`];
    default:
      return [];
  }
}

/**
 * Wraps each of `texts` to a width of `size.columns`, and returns the first `size.rows` lines. Text
 * without spaces, such as Chinese, wraps too.
 */
export function wrapWords(
  texts: readonly string[],
  size: { readonly columns: number; readonly rows: number },
): readonly string[] {
  const lines: string[] = [];
  for (const text of texts) {
    let line = "";
    for (const word of text.split(" ")) {
      const extendedLine = line === "" ? word : `${line} ${word}`;
      if (widthOf(extendedLine) <= size.columns) {
        line = extendedLine;
        continue;
      }
      if (line !== "") lines.push(line);
      lines.push(...splitWord(word, size.columns));
      line = lines.pop() ?? "";
    }
    lines.push(line);
  }
  return lines.slice(0, size.rows).map((line) => truncate(line, size.columns));
}

function splitWord(word: string, columns: number): string[] {
  const fittingPrefix = prefixThatFits(word, columns);
  if (fittingPrefix === word || fittingPrefix === "") return [word];
  return [fittingPrefix, ...splitWord(word.slice(fittingPrefix.length), columns)];
}
