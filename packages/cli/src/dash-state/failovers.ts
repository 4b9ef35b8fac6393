/*
 * Sums up each election in one line, for the first page. A failover makes the nodes report some
 * twenty events, which would push its cause out of sight at once.
 */
import { OBSERVED_FACTS } from "../cluster/events/event-causes.ts";
import { formatDuration } from "../shell/durations.ts";
import type { FeedLine } from "./event-feed.ts";

/** The lines that tell how the leader `old` was replaced. */
interface Story {
  readonly old: string;
  readonly win: FeedLine;
  /** Everything from when the winner last knew of a leader, until it won. */
  readonly lines: readonly FeedLine[];
  /** The winner's part of `lines`. */
  readonly own: readonly FeedLine[];
  /** The old leader's lines since its term began. They can arrive after the win. */
  readonly ofOld: readonly FeedLine[];
}

interface Cause {
  readonly text: string;
  readonly topic?: FeedLine["topic"];
  /** The lines that the summary makes redundant. */
  readonly replaces?: readonly FeedLine[];
  /** The time without a leader, if it is longer than the winner knows. */
  readonly tookMs?: number;
}

/** How an election changes the feed. */
interface Summary {
  readonly rewrites: readonly (readonly [line: FeedLine, shownInstead: FeedLine])[];
  readonly replaces: readonly FeedLine[];
}

const PLAIN_NOTE = { kind: null, severity: "warning", occurrenceCount: 1 } as const;

/**
 * Rewrites each win to tell its cause, and drops the lines that this makes redundant. A cause that
 * `isTold` already is not repeated.
 */
export function sumUpElections(
  feed: readonly FeedLine[],
  isTold: (line: FeedLine) => boolean,
): readonly FeedLine[] {
  const summaries = feed
    .filter((line) => line.kind === "electionWon" && line.event !== undefined && !isTold(line))
    .map((win) => sumUp(feed, win, isTold));
  const rewritten = new Map(summaries.flatMap(({ rewrites }) => rewrites));
  const replaced = new Set(summaries.flatMap(({ replaces }) => replaces));
  return feed.flatMap((line) => rewritten.get(line) ?? (replaced.has(line) ? [] : line));
}

function sumUp(
  feed: readonly FeedLine[],
  win: FeedLine,
  isTold: (line: FeedLine) => boolean,
): Summary {
  const story = storyOf(feed, win);
  const cause = story === null ? null : causeOf(story);
  if (story === null || cause === null) {
    const text = win.text.replace(/ \(.*\)/u, "");
    const line = { ...win, text, shortText: text.replace(/ with .* votes/u, "") };
    return { rewrites: [[win, line]], replaces: [] };
  }
  const took = formatDuration(cause.tookMs ?? leaderlessMs(story));
  const { replaces = [], topic } = cause;
  const [firstSign] = replaces;
  // If a node was started in between, one line would tell the cause only after that restart.
  const isCauseTold = replaces.some(
    (line) => isTold(line) && (line.topic === "down" || line.kind === "steppedDown"),
  );
  if (firstSign !== undefined && (isCauseTold || hasStartBetween(feed, firstSign, win))) {
    const text = `leads term ${termOf(win)} after ${took} without a leader`;
    const causeLine = { ...firstSign, ...PLAIN_NOTE, subject: story.old, text: cause.text, topic };
    const winLine: FeedLine = { ...win, severity: "warning", text };
    return {
      rewrites: [
        [firstSign, causeLine],
        [win, winLine],
      ],
      replaces: [],
    };
  }
  const text = `${cause.text}; ${win.subject} leads term ${termOf(win)} after ${took}`;
  const shortText = `${cause.text}; ${win.subject}, term ${termOf(win)}, ${took}`;
  const line: FeedLine = {
    ...win,
    subject: story.old,
    severity: "warning",
    text,
    shortText,
    topic,
  };
  return { rewrites: [[win, line]], replaces };
}

function hasStartBetween(feed: readonly FeedLine[], from: FeedLine, to: FeedLine): boolean {
  return feed
    .slice(feed.indexOf(from), feed.indexOf(to))
    .some(({ kind, topic }) => kind === "started" || topic === "back");
}

/** Null if the winner knew of no leader, as in a first election or after its own restart. */
function storyOf(feed: readonly FeedLine[], win: FeedLine): Story | null {
  const before = feed.slice(0, feed.indexOf(win)).filter(({ origin }) => origin !== null);
  const start = before.findLastIndex(
    (line) =>
      line.subject === win.subject &&
      (line.kind === "started" ||
        line.kind === "electionWon" ||
        (line.kind === "leaderChanged" && detail(line, "leaderId") !== null)),
  );
  const lines = before.slice(Math.max(0, start));
  const own = lines.filter(({ subject }) => subject === win.subject);
  const transfer = lines.filter((line) => detail(line, "target") === win.subject);
  const old = [...own, ...transfer].map(leaderNamedBy).find((id) => typeof id === "string");
  if (old === undefined) return null;
  const ofOld = feed.filter(
    (line) =>
      line.subject === old && termOf(line) >= termOf(before[start]) && termOf(line) <= termOf(win),
  );
  return { old, win, lines, own, ofOld };
}

/** For how long the winner had no leader, by its own clock. A silence begins before it is noticed. */
function leaderlessMs({ old, win, own }: Story): number {
  const noticed = own.find(
    (line) =>
      isRefusalBy(old, line) ||
      isPreVote(line) ||
      line.kind === "steppedDown" ||
      line.kind === "electionStarted",
  );
  const [fromMs = 0, toMs = 0] = [noticed ?? win, win].map(({ event }) => event?.monotonicMs);
  return toMs - fromMs + Number(detail(noticed, "silenceMs") ?? 0);
}

/** Null if the nodes' reports do not tell. */
function causeOf(story: Story): Cause | null {
  const { old, win, lines, own, ofOld } = story;
  const campaign = own.findLast(({ kind }) => kind === "electionStarted");
  if (detail(campaign, "reason") === "leaderFutile") return { text: "stopped committing" };
  const stepDown = ofOld.findLast((line) => Number(detail(line, "ledTerm")) < termOf(win));
  if (detail(campaign, "reason") === "timeoutNow") {
    const isStep = (line: FeedLine) => line === stepDown || detail(line, "target") === win.subject;
    return { text: "handed over", replaces: ofOld.filter(isStep) };
  }
  const reason = detail(stepDown, "reason");
  if (stepDown !== undefined && reason !== "laterTerm") {
    const tookMs = Math.max(win.atMs - stepDown.atMs, leaderlessMs(story));
    return reason === "quorumSilent" || reason === "quorumDown"
      ? { text: "lost quorum", replaces: [stepDown], tookMs }
      : { text: "stepped down", tookMs };
  }
  if (own.some((line) => isRefusalBy(old, line))) {
    const isReport = (line: FeedLine): boolean =>
      (detail(line, "peer") === old && line.kind !== "peerConnected") ||
      line.origin?.establishes?.includes(OBSERVED_FACTS.down(old)) === true;
    const hasStopped = lines.some(({ subject, kind }) => subject === old && kind === "stopping");
    const text = hasStopped ? "shut down" : "crashed";
    return { text, topic: "down", replaces: lines.filter(isReport) };
  }
  const isTimeout = (line: FeedLine): boolean =>
    isPreVote(line) && leaderNamedBy(line) === old && detail(line, "reason") === "timerExpired";
  return lines.some(isTimeout) ? { text: "went silent", topic: "silent" } : null;
}

/** The node that was the leader at this event, or just before it. */
function leaderNamedBy(line: FeedLine): unknown {
  return line.kind === "electionWon" || line.kind === "transferStarted"
    ? line.subject
    : (detail(line, "leaderId") ?? detail(line, "previousLeaderId"));
}

function isPreVote(line: FeedLine): boolean {
  return detail(line, "to") === "preCandidate";
}

function isRefusalBy(peer: string, line: FeedLine): boolean {
  return line.kind === "peerRefused" && detail(line, "peer") === peer;
}

function termOf(line: FeedLine | undefined): number {
  return line?.event?.term ?? 0;
}

function detail(line: FeedLine | undefined, name: string): unknown {
  return line?.event?.details[name];
}
