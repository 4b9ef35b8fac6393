/*
 * Words the rule that a node followed when it received a message. The numbers are those of
 * "Receiver implementation" in Figures 2 and 13 of the paper.
 */
import { entriesText } from "../../playback/message-wording.ts";
import type { NodeDetail } from "../../playback/node-detail.ts";
import type { AppendEntriesSummary, MessageFact, TraceEvent } from "../../playback/trace-event.ts";

type Receipt = TraceEvent<MessageFact>;

export interface Rule {
  readonly text: string;
  /** The message with the highest rank is a step's main message. */
  readonly rank: number;
}

export const RANK = {
  routine: 0,
  reply: 1,
  sent: 2,
  accepted: 3,
  stored: 4,
  decisive: 5,
  refused: 6,
} as const;

/** Null if the trace does not show how the node decided. */
export function receiverRule(receipt: Receipt, reply: MessageFact | undefined): Rule | null {
  const { fact, before } = receipt;
  const { message } = fact;
  if (message.type.endsWith("Reply")) return replyRule(receipt);
  if (message.term < before.term) {
    return refused(`1. Refuse, because term ${message.term} < currentTerm ${before.term} (§5.1).`);
  }
  if (message.type === "AppendEntries") return withTermRule(receipt, appendRule(receipt, message));
  if (message.type === "InstallSnapshot") {
    const { lastIncludedIndex, lastIncludedTerm, offset, done } = message;
    const isCovered =
      lastIncludedIndex <= before.commitIndex ||
      termAt(receipt.detailBefore, lastIncludedIndex) === lastIncludedTerm;
    const next = done
      ? "5. Save the snapshot. 7. Discard the log. 8. Reset the state machine from the snapshot."
      : "4. Wait for more chunks.";
    const rule = isCovered
      ? accepted(`6. Keep the log, which covers entry ${lastIncludedIndex}.`)
      : { text: `3. Write the data at offset ${offset}. ${next}`, rank: RANK.decisive };
    return withTermRule(receipt, rule);
  }
  return voteRule(receipt, reply);
}

/** "Rules for Servers" apply to a leader's message before the receiver's numbered rules do. */
function withTermRule({ before, after }: Receipt, { text, rank }: Rule): Rule {
  const stepsDown = before.role === "leader" || before.role === "candidate";
  if (after.term === before.term && !stepsDown) return { text, rank };
  const termRule =
    after.term > before.term
      ? `Higher term ${after.term}: adopt it${stepsDown ? " and step down" : ""} (§5.1).`
      : "This term has a leader: step down (§5.2).";
  return { text: `${termRule} ${text}`, rank: Math.max(rank, RANK.decisive) };
}

function voteRule({ fact, before }: Receipt, reply: MessageFact | undefined): Rule | null {
  if (fact.refusalReason !== null) {
    return refused(`Ignore the request, because ${fact.refusalReason} (§6).`);
  }
  if (reply === undefined || !("voteGranted" in reply.message)) return null;
  const { type, term } = fact.message;
  const newTerm = term > before.term ? `The higher term ${term} clears votedFor. ` : "";
  const opening = type === "PreVote" ? "" : `${newTerm}2. `;
  if (!reply.message.voteGranted) {
    const { refusalReason } = reply;
    return refusalReason === null ? null : refused(`${opening}Refuse, because ${refusalReason}.`);
  }
  const condition = type === "PreVote" ? "no leader is heard" : "votedFor is null or candidateId";
  return accepted(
    `${opening}Grant, because ${condition}, and the candidate's log is at least as up to date.`,
  );
}

function appendRule(receipt: Receipt, request: AppendEntriesSummary): Rule {
  const { before, detailBefore } = receipt;
  const { prevLogIndex, prevLogTerm } = request;
  if (prevLogIndex > before.lastIndex) {
    return refused(
      `2. Refuse, because the log has no entry at prevLogIndex ${prevLogIndex} (§5.3).`,
    );
  }
  // An entry that a snapshot has replaced is committed, and so matches.
  const ownTerm = termAt(detailBefore, prevLogIndex) ?? prevLogTerm;
  if (ownTerm !== prevLogTerm) {
    return refused(
      `2. Refuse, because entry ${prevLogIndex} has term ${ownTerm}, not prevLogTerm ${prevLogTerm} (§5.3).`,
    );
  }
  return matchingLogRule(receipt, request);
}

/** Rules 3 to 5, which apply once the log matches at prevLogIndex. */
function matchingLogRule(
  { before, after, detail, detailBefore }: Receipt,
  { prevLogIndex, lastIndex, leaderCommit }: AppendEntriesSummary,
): Rule {
  const firstNew = detail?.log.find(
    ({ index, term }) => index > prevLogIndex && termAt(detailBefore, index) !== term,
  )?.index;
  const deletes = firstNew !== undefined && firstNew <= before.lastIndex;
  const lastKnown = firstNew === undefined ? lastIndex : firstNew - 1;
  const clauses = ["2. The log matches."];
  if (deletes) clauses.push(`3. Entry ${firstNew} conflicts: delete from there on.`);
  if (lastIndex > prevLogIndex) clauses.push("4.");
  if (lastKnown > prevLogIndex) {
    clauses.push(`It already has ${entriesText(prevLogIndex + 1, lastKnown)}: no second copy.`);
  }
  if (firstNew !== undefined) clauses.push(`Append ${entriesText(firstNew, lastIndex)}.`);
  const commits = after.commitIndex > before.commitIndex;
  if (leaderCommit > before.commitIndex) {
    const minimum = `min(leaderCommit, last new entry) = ${Math.min(leaderCommit, lastIndex)}`;
    clauses.push(commits ? `5. Set commitIndex to ${minimum}.` : `5. ${minimum} commits no more.`);
  }
  const text = clauses.join(" ");
  if (deletes) return { text, rank: RANK.decisive };
  if (lastIndex > prevLogIndex) return { text, rank: RANK.stored };
  return { text, rank: commits ? RANK.accepted : RANK.routine };
}

/** Figure 2 has these under "Rules for Servers". */
function replyRule(receipt: Receipt): Rule | null {
  const { fact, before, after, detail } = receipt;
  const { message } = fact;
  if (after.term > before.term) {
    return refused(`Term ${after.term} > currentTerm: adopt it, and become a follower (§5.1).`);
  }
  if (message.term < before.term || detail === undefined) return null;
  if (message.type === "RequestVoteReply" && before.role === "candidate") {
    return detail.leaderId === null
      ? { text: "A candidate needs the votes of a majority (§5.2).", rank: RANK.reply }
      : { text: "A majority has voted for it: become the leader (§5.2).", rank: RANK.decisive };
  }
  return before.role === "leader" ? leaderRule(receipt, detail) : null;
}

function leaderRule({ fact, before, detailBefore }: Receipt, detail: NodeDetail): Rule | null {
  const { message, peer } = fact;
  if (message.type !== "AppendEntriesReply") return null;
  const [old, now] = [detailBefore, detail].map((one) => one?.peers.find(({ id }) => id === peer));
  const { commitIndex } = detail;
  if (commitIndex > (detailBefore?.commitIndex ?? commitIndex)) {
    const termClause =
      termAt(detail, commitIndex) === before.term
        ? "that entry is of currentTerm"
        : "this leader does NOT check that entry's term";
    const text = `A majority has matchIndex >= ${commitIndex}, and ${termClause}: set commitIndex to ${commitIndex} (§5.4.2).`;
    return { text, rank: RANK.decisive };
  }
  if (old === undefined || now === undefined) return null;
  if (now.matchIndex > old.matchIndex) {
    return { text: `Success: set matchIndex[${peer}] to ${now.matchIndex}.`, rank: RANK.reply };
  }
  if (message.success || now.nextIndex >= old.nextIndex) return null;
  const hint =
    message.conflictTerm === null
      ? `${peer}'s log ends at ${message.conflictIndex - 1}`
      : `Skip ${peer}'s conflicting entries of term ${message.conflictTerm}`;
  return accepted(`${hint}: lower nextIndex[${peer}] to ${now.nextIndex}, and retry (§5.3).`);
}

function termAt(detail: NodeDetail | undefined, index: number): number | undefined {
  return detail?.log.find((entry) => entry.index === index)?.term;
}

function refused(text: string): Rule {
  return { text, rank: RANK.refused };
}

function accepted(text: string): Rule {
  return { text, rank: RANK.accepted };
}
