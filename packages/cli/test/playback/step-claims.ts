import assert from "node:assert/strict";
import type { NodeId, RaftMessage } from "@quorate/wire";
import type { RaftView } from "../../../node/src/raft/index.ts";
import type { Episode, Step } from "../../src/playback/episode.ts";
import type { Delivery, TracedCluster } from "./traced-cluster.ts";

/** Checks the claims of one sentence against what really happened and the sentences before it. */
class Audit {
  readonly #real: TracedCluster;
  readonly #step: Step;
  readonly #earlier: readonly Step[];
  readonly #whole: (id: NodeId) => boolean;

  constructor(real: TracedCluster, episode: Episode, at: number, step: Step) {
    this.#real = real;
    this.#step = step;
    this.#earlier = episode.steps.slice(0, at);
    const isCut = this.#earlier.some(({ sentence }) => sentence.includes("left out"));
    this.#whole = (id) => !isCut && episode.gaps.every(({ nodeId }) => nodeId !== id);
  }

  /** If the trace of `id` is whole, an earlier step shows the cause. */
  follows(id: NodeId, cause: string): void {
    if (!this.#whole(id)) return;
    const pattern = new RegExp(cause, "u");
    assert.ok(
      this.#earlier.some(({ sentence }) => pattern.test(sentence)),
      `its cause is missing: ${cause}`,
    );
  }

  /** Such a message was sent, and it arrived if the step is from its recipient's trace. */
  passed(from: NodeId, to: NodeId, fields: Partial<RaftMessage>): void {
    const { message, nodeId } = this.#step;
    assert.deepEqual([message?.from, message?.to], [from, to]);
    const messages = nodeId === to ? this.#real.deliveries : this.#real.sent;
    assert.ok(
      messages.some((one) => one.from === from && one.to === to && has(one.message, fields)),
    );
  }

  was(id: NodeId, fields: Partial<RaftView>): void {
    assert.ok(
      this.#real.views.get(id)?.some((view) => has(view, fields)) === true,
      JSON.stringify(fields),
    );
  }

  /** The reason was true of the voter when such a request reached it. */
  reason(voter: NodeId, candidate: NodeId, type: string, reason: string): void {
    const [pattern, holds] = REASONS.find(([one]) => one.test(reason)) ?? assert.fail(reason);
    const [, ...words] = pattern.exec(reason) ?? [];
    const requests = this.#real.deliveries.filter(
      ({ from, to, message }) => from === candidate && to === voter && message.type === type,
    );
    assert.ok(
      requests.some((request) => holds(request, ...words)),
      `untrue: ${reason}`,
    );
  }
}

function has(actual: object, fields: object): boolean {
  return Object.entries(fields).every(([name, value]) => Reflect.get(actual, name) === value);
}

const REASONS: readonly [RegExp, (request: Delivery, ...words: string[]) => boolean][] = [
  [
    /^it is already in term (\d+)/u,
    ({ view, message }, term) => view.currentTerm === Number(term) && message.term <= Number(term),
  ],
  [/^it is the leader itself/u, ({ view }) => view.role === "leader"],
  [/^it heard from the leader (\w+)/u, ({ view }, leader) => view.leaderId === leader],
  [
    /^it has already voted for (\w+) in term (\d+)/u,
    ({ view, to, message }, chosen, term) =>
      view.votedFor === (chosen === "itself" ? to : chosen) &&
      view.currentTerm === Number(term) &&
      message.term === Number(term),
  ],
  [
    /^its own log is longer \(up to entry (\d+) against (\d+)/u,
    ({ view, message }, own, other) =>
      view.lastLogIndex === Number(own) &&
      has(message, { lastLogIndex: Number(other), lastLogTerm: view.lastLogTerm }),
  ],
  [
    /^its own log ends in a later term \((\d+) against (\d+)/u,
    ({ view, message }, own, other) =>
      view.lastLogTerm === Number(own) && has(message, { lastLogTerm: Number(other) }),
  ],
];

type Check = (audit: Audit, ...words: string[]) => void;

/** Every sentence of an election must match at least one of these, and pass all that it matches. */
const CLAIMS: readonly (readonly [RegExp, Check])[] = [
  [
    /^(\w+) loses its connection to the leader (\w+)/u,
    (it, id, leaderId) => it.was(id, { leaderId }),
  ],
  [/^(\w+) hears nothing from (\w+)/u, (it, id, leaderId) => it.was(id, { leaderId })],
  [
    /(?:^(\w+) [^,]*, and|, and (\w+)) steps down/u,
    (it, one?: string, other = "") => it.was(one ?? other, { role: "leader" }),
  ],
  [/^(\w+) loses .* has no majority, and steps down/u, (it, id) => it.was(id, { role: "leader" })],
  [
    /^(\w+).* pre-vote for term (\d+)\.$/u,
    (it, id, term) => it.was(id, { role: "preCandidate", currentTerm: Number(term) - 1 }),
  ],
  [
    /^(\w+) asks (\w+) for its pre-vote in term (\d+)/u,
    (it, from, to, term) => {
      it.passed(from, to, { type: "PreVote", term: Number(term) });
      it.follows(from, `^${from}.* pre-vote for term ${term}\\.`);
    },
  ],
  [
    /^(\w+) asks (\w+) for its vote in term (\d+)/u,
    (it, from, to, term) => {
      it.passed(from, to, { type: "RequestVote", term: Number(term) });
      it.follows(from, `^${from} .* candidate in term ${term} `);
    },
  ],
  [
    /^(\w+) asks (\w+) .* ignores the request because (.*)/u,
    (it, from, to, reason) => it.reason(to, from, "RequestVote", reason),
  ],
  [
    /^(\w+) grants its (pre-vote|vote) to (\w+)/u,
    (it, from, what, to) => replied(it, [from, to], what, true),
  ],
  [
    /^(\w+) refuses (\w+) its (pre-vote|vote)(?: because (.*))?/u,
    (it, from, to, ...[what = "", reason]) => {
      replied(it, [from, to], what, false);
      if (reason !== undefined) {
        it.reason(from, to, what === "vote" ? "RequestVote" : "PreVote", reason);
      }
    },
  ],
  [
    /^(\w+) has a majority of pre-votes: it becomes a candidate in term (\d+)/u,
    (it, id, term) => {
      it.was(id, { role: "candidate", currentTerm: Number(term), votedFor: id });
      it.follows(id, `grants its pre-vote to ${id}, which now has (\\d) of the \\1 `);
    },
  ],
  [/^(\w+) skips the pre-vote/u, (it, id) => it.follows(id, `tells ${id} to start an election`)],
  [
    /^(\w+) hands over .* tells (\w+)/u,
    (it, from, to) => it.passed(from, to, { type: "TimeoutNow" }),
  ],
  [/^(\w+) stores the new term/u, (it, id) => it.follows(id, `^${id} .* becomes a candidate`)],
  [/^(\w+) can no longer get a majority/u, (it, id) => it.follows(id, `refuses ${id} its`)],
  [
    /^(\w+) wins term (\d+) with the votes of (.*), and appends an empty entry (\d+)/u,
    (it, id, term, ...[voters = "", index]) => {
      it.was(id, { role: "leader", currentTerm: Number(term), lastLogIndex: Number(index) });
      for (const voter of voters.split(/, | and /u)) {
        it.was(voter, { currentTerm: Number(term), votedFor: id });
        if (voter !== id) it.follows(id, `^${voter} grants its vote to ${id}`);
      }
    },
  ],
  [
    /^(\w+) sends (\w+) .* as the leader of term (\d+)/u,
    (it, from, to, term) => {
      it.passed(from, to, { type: "AppendEntries", term: Number(term) });
      it.follows(from, `^${from} wins term ${term} `);
    },
  ],
  [
    /^(\w+) tells (\w+) that it has stored the log up to entry (\d+)/u,
    (it, from, to, index) => {
      it.passed(from, to, { type: "AppendEntriesReply", success: true, matchIndex: Number(index) });
      it.follows(from, `^${to} sends ${from} entr`);
    },
  ],
  [
    /^(\w+) rejects (\w+)'s AppendEntries/u,
    (it, from, to) => it.passed(from, to, { type: "AppendEntriesReply", success: false }),
  ],
  [
    /^(\w+) commits entry (\d+), which (.*) have stored/u,
    (it, id, _, holders) => {
      for (const holder of holders.split(/, | and /u).filter((one) => one !== id)) {
        it.follows(id, `^${holder} tells ${id} that it has stored`);
      }
    },
  ],
  [/(\w+) moves to term (\d+)/u, (it, id, term) => it.was(id, { currentTerm: Number(term) })],
  [/^The next \d+ steps/u, () => undefined],
];

function replied(
  audit: Audit,
  [from, to]: [NodeId, NodeId],
  what: string,
  voteGranted: boolean,
): void {
  const isVote = what === "vote";
  audit.passed(from, to, { type: isVote ? "RequestVoteReply" : "PreVoteReply", voteGranted });
  audit.follows(from, `^${to} asks ${from} ${isVote ? "for its vote" : "for its pre-vote"}`);
}

export function transcript({ title, gaps, steps }: Episode): string {
  const lines = steps.map(({ offsetMs, sentence }, at) => `${at} +${offsetMs} ${sentence}`);
  return [title, ...gaps.map(({ text }) => text), ...lines].join("\n");
}

/** Every step follows its causes, and says and shows only what really happened. */
export function auditElection(real: TracedCluster, episode: Episode): void {
  for (const [at, step] of episode.steps.entries()) {
    const audit = new Audit(real, episode, at, step);
    try {
      const claims = CLAIMS.filter(([pattern]) => pattern.test(step.sentence));
      assert.ok(claims.length > 0, "the sentence is unknown");
      for (const [pattern, check] of claims) {
        check(audit, ...(pattern.exec(step.sentence) ?? []).slice(1));
      }
      for (const [id, { role, term, votedFor, lastIndex }] of step.states) {
        audit.was(id, { role, currentTerm: term, votedFor, lastLogIndex: lastIndex });
      }
      assert.ok((step.offsetMs ?? 0) >= (episode.steps[at - 1]?.offsetMs ?? 0));
    } catch (cause) {
      throw new Error(`step ${at}: ${String(cause)}\n${transcript(episode)}`, { cause });
    }
  }
}
