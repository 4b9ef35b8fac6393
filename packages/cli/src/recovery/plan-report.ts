import type { RecoveryPlan } from "@quorate/wire";
import type { Assessment, Survivor } from "@quorate/wire/recovery";
import { jsonCount } from "../output/json.ts";
import type { Printer } from "../output/printer.ts";

/** The command that carries out `plan`. */
function recoverCommandLine({ id, lost }: RecoveryPlan): string {
  return `quorate recover --apply ${id}${lost.length === 0 ? "" : ` --lost ${lost.join(",")}`}`;
}

/**
 * Prints what a recovery from quorum loss would keep and lose, and the command that starts it. A
 * recovery bootstraps a new cluster from the most up-to-date surviving log. The output uses two
 * special terms:
 * - The "new lineage" is that new cluster, and the "old lineage" is the cluster that it replaces.
 * - A "sealed" node has stopped running Raft, in preparation for the recovery. Its `phase` is then
 * no longer "member".
 */
export function printPlan(printer: Printer, assessment: Assessment): void {
  const { plan, survivors, source, lost, ignored } = assessment;
  const { clusterId, log } = source;
  const [risks, nextCommand] = [
    describeRisks(assessment),
    printer.hints.rewrite(recoverCommandLine(plan)),
  ];
  const voters = new Set([...log.voters, ...log.votersOutgoing]);
  const reachableVoterCount = voters.size - lost.filter(({ isVoter }) => isVoter).length;
  const printLine = (text = ""): void => printer.line(text);
  printLine(
    `${clusterId} has no quorum: ${reachableVoterCount} of ${voters.size} voters can be reached.`,
  );
  printLine();
  printSurvivors(printer, assessment);
  printLine();
  for (const { id, why } of lost) printLine(`Lost: ${id} (${why})`);
  if (ignored.length > 0) printLine(`Not members, and left alone: ${ignored.join(", ")}`);
  printLine();
  printLine(`Plan ${plan.id}: ${describePlan(assessment)}`);
  printLine();
  printLine("What may be lost:");
  for (const risk of risks) printLine(`  - ${risk}`);
  printLine();
  for (const text of warningLines(assessment)) printLine(printer.paint("warning", text));
  printLine();
  const hasRecoveryBegun = survivors.some(({ phase }) => phase !== "member");
  printLine(
    hasRecoveryBegun
      ? "A recovery has begun. To finish it, run:"
      : "Nothing was changed. To recover, run:",
  );
  if (printer.format !== "json") printer.bytes(`  ${nextCommand}\n`);
  printer.printJsonDocument("RecoveryPlan", {
    clusterId,
    plan: plan.id,
    source: log.id,
    survivors: survivors.map((survivor) => ({
      id: survivor.log.id,
      address: survivor.log.address,
      sealed: survivor.phase !== "member",
      lastLogIndex: jsonCount(survivor.log.lastLogIndex),
      lastLogTerm: jsonCount(survivor.log.lastLogTerm),
      commitIndex: jsonCount(survivor.log.commitIndex),
      revision: jsonCount(survivor.log.revision),
      divergentEntries: survivor.divergentEntries,
    })),
    lost: lost.map(({ id, address, isVoter, why }) => ({ id, address, voter: isVoter, why })),
    ignored,
    uncommittedEntries: log.lastLogIndex - log.commitIndex,
    mayBeLost: risks,
    warning: warningLines(assessment).join(" "),
    next: nextCommand,
  });
}

function printSurvivors(printer: Printer, { survivors, source }: Assessment): void {
  const noteOf = (survivor: Survivor): string =>
    [survivor === source ? ["best log"] : [], survivor.phase === "member" ? [] : ["sealed"]]
      .flat()
      .join(", ");
  const numericHeadings = ["LAST INDEX", "TERM", "COMMITTED", "REVISION"];
  const columns = [
    { heading: "SURVIVOR" },
    { heading: "ADDRESS" },
    ...numericHeadings.map((heading) => ({ heading, align: "right" as const })),
    { heading: "" },
  ];
  const rows = survivors.map((survivor) => {
    const { id, address, lastLogIndex, lastLogTerm, commitIndex, revision } = survivor.log;
    const counts = [lastLogIndex, lastLogTerm, commitIndex, revision].map(String);
    return [id, address, ...counts, noteOf(survivor)];
  });
  printer.table({ columns, rows }, "readable");
}

function describePlan({ plan, source: { log } }: Assessment): string {
  const names = plan.survivors.map(({ name }) => name).join(", ");
  const uncommittedCount = log.lastLogIndex - log.commitIndex;
  const uncommittedNote =
    uncommittedCount === 0
      ? ""
      : `\nIt keeps the last ${formatEntryCount(uncommittedCount)}, which ${log.id} does not know to be committed: writes that timed out may take effect.`;
  return `create a new cluster on ${names}, from the log of ${log.id} up to index ${log.lastLogIndex}.${uncommittedNote}`;
}

function describeRisks({ survivors, source, plan }: Assessment): string[] {
  const lost = plan.lost.length === 0 ? "other nodes" : plan.lost.join(", ");
  const divergent = survivors
    .filter(({ divergentEntries }) => divergentEntries > 0)
    .map(
      ({ log, divergentEntries }) =>
        `the last ${formatEntryCount(divergentEntries)} of ${log.id}, from another leader than the best log's`,
    );
  const damaged = survivors
    .filter(({ log }) => (log.damagedUpTo ?? 0) > source.log.lastLogIndex)
    .map(
      ({ log }) => `entries up to index ${log.damagedUpTo}, which ${log.id} lost to disk damage`,
    );
  return [
    `acknowledged writes after index ${source.log.lastLogIndex} that reached only ${lost}, if there are any`,
    ...divergent,
    ...damaged,
    "old revisions and client sessions: watchers must read the current state again",
  ];
}

function warningLines({ plan }: Assessment): string[] {
  if (plan.lost.length === 0) return ["Clients of the old lineage must move to the new one."];
  const lostNodesClause = `${plan.lost.join(", ")} ${plan.lost.length === 1 ? "is" : "are"}`;
  return [
    `Make sure that ${lostNodesClause} stopped for good. Members that are only cut off may still be`,
    "serving clients, and nothing can stop that until they reach a survivor. If you can start enough of",
    "them with their data, do that instead: nothing is lost then.",
    "First check that their volumes are mounted. A host without its volume looks like a lost disk, and",
    "if the volume returns after the recovery, it hides the new member's data and can cost the quorum.",
  ];
}

function formatEntryCount(count: number): string {
  return count === 1 ? "entry" : `${count} entries`;
}
