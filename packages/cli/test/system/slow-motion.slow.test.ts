import assert from "node:assert/strict";
import { test } from "node:test";
import type { TracePage } from "@quorate/wire";
import { connect } from "../../src/connection/connect.ts";
import { LocalQuorate, PROGRAM } from "./local-quorate.ts";
import { HAS_TMUX, Tmux } from "./tmux.ts";

const skip = HAS_TMUX ? false : "tmux is not installed: no terminal to draw on";

/** Each node's rows as JSON. They are searched as text, with none of the playback's code. */
type Traces = ReadonlyMap<string, readonly string[]>;

async function rowsAt(address: string): Promise<string[]> {
  const client = connect({ endpoints: [address], timeoutMs: 10_000, clientName: "test" });
  const rows: unknown[] = [];
  try {
    for (let page: TracePage | null = null; page?.hasMore !== false;) {
      page = await client.inspect(address).trace(page);
      rows.push(...(JSON.parse(Buffer.from(page.line).toString()) as { rows: unknown[] }).rows);
    }
  } finally {
    await client.close();
  }
  return rows.map((row) => JSON.stringify(row).replaceAll(/["\\]/gu, ""));
}

/** A row that a node's trace must have. */
type Evidence = readonly [nodeId: string, row: string];

/** The sender's row and the recipient's, unless the sentence says that the message did not arrive. */
function message(from: string, to: string, content: string, sentence: string): Evidence[] {
  const sent: Evidence = [from, `send,${to},\\d+,${content}`];
  const isLost = /lost its connection|not show it arriving|no trace shows/u.test(sentence);
  return isLost ? [sent] : [sent, [to, `receive,${from},${content}`]];
}

const REPLIES: Readonly<Record<string, string>> = {
  vote: "RequestVoteReply",
  "pre-vote": "PreVoteReply",
};

/** For each kind of sentence: the rows that prove it, and the earlier step that caused it. */
const PROOFS: readonly (readonly [
  RegExp,
  (sentence: string, ...words: string[]) => { rows: Evidence[]; cause?: string },
])[] = [
  [
    /^(n\d) loses its connection to the leader (n\d)/u,
    (_, id, peer) => ({ rows: [[id, `peerDown,${peer}`]] }),
  ],
  [
    /^(n\d).* pre-vote for term (\d+)\.$/u,
    (_, id, term) => ({ rows: [[id, `send,n\\d,0,PreVote,.*term:${term},`]] }),
  ],
  [
    /^(n\d) asks (n\d) (for its pre-vote|for its vote).*? in term (\d+)/u,
    (sentence, from, to, ...[what, term]) => ({
      rows: message(
        from,
        to,
        `${what === "for its pre-vote" ? "PreVote" : "RequestVote"},.*term:${term},`,
        sentence,
      ),
      cause: `^${from}.* (pre-vote for|candidate in) term ${term}`,
    }),
  ],
  [
    /^(n\d) grants its (pre-vote|vote) to (n\d)/u,
    (sentence, from, what, to) => ({
      rows: message(from, to, `${REPLIES[what]},.*voteGranted:true`, sentence),
      cause: `^${to} asks ${from} ${what === "vote" ? "for its vote" : "for its pre-vote"}`,
    }),
  ],
  [
    /^(n\d) refuses (n\d) its (pre-vote|vote) because/u,
    (sentence, from, to, what) => ({
      rows: message(from, to, `${REPLIES[what]},.*voteGranted:false`, sentence),
      cause: `^${to} asks ${from} ${what === "vote" ? "for its vote" : "for its pre-vote"}`,
    }),
  ],
  [
    /^(n\d) has a majority of pre-votes: it becomes a candidate in term (\d+)/u,
    (_, id, term) => ({
      rows: [[id, `state,candidate,${term}\\]`]],
      cause: `grants its pre-vote to ${id}`,
    }),
  ],
  [
    /^(n\d) stores the new term and its own vote/u,
    (_, id) => ({ rows: [[id, `store,.*votedFor:${id}`]], cause: `^${id} .* becomes a candidate` }),
  ],
  [
    /^(n\d) can no longer get a majority/u,
    (_, id) => ({ rows: [[id, "receive,.*voteGranted:false"]], cause: `refuses ${id}` }),
  ],
  [
    /^(n\d) wins term (\d+) .* empty entry (\d+)/u,
    (_, id, term, index) => ({
      rows: [
        [id, `state,leader,${term}\\]`],
        [id, `store,.*,${index},${term},-1`],
      ],
      cause: `grants its vote to ${id}`,
    }),
  ],
  [
    /^(n\d) sends (n\d) .* as the leader of term (\d+)/u,
    (sentence, from, to, term) => ({
      rows: message(from, to, `AppendEntries,${term},${from},`, sentence),
      cause: `^${from} wins term ${term}`,
    }),
  ],
  [
    /^(n\d) tells (n\d) that it has stored the log up to entry (\d+)/u,
    (sentence, from, to, index) => ({
      rows: message(from, to, `AppendEntriesReply,\\d+,true,\\d+,${index},`, sentence),
      cause: `^${to} sends ${from}`,
    }),
  ],
  [
    /^(n\d) rejects (n\d)'s AppendEntries/u,
    (sentence, from, to) => ({
      rows: message(from, to, "AppendEntriesReply,\\d+,false", sentence),
      cause: `^${to} sends ${from}`,
    }),
  ],
  [
    /^(n\d) commits entry (\d+)/u,
    (_, id, index) => ({
      rows: [[id, `apply,(.*,)?${index},\\d+,-1`]],
      cause: `tells ${id} that it has stored`,
    }),
  ],
];

function prove(sentence: string, earlier: readonly string[], traces: Traces): void {
  const [pattern, proofOf] = PROOFS.find(([one]) => one.test(sentence)) ?? assert.fail(sentence);
  const { rows, cause } = proofOf(sentence, ...(pattern.exec(sentence) ?? []).slice(1));
  for (const [id, row] of rows) {
    const wanted = new RegExp(`^\\[${row}`, "u");
    assert.ok(
      traces.get(id)?.some((one) => wanted.test(one)) === true,
      `${sentence}\n${id} has no row ${row}`,
    );
  }
  if (cause === undefined) return;
  assert.ok(
    earlier.some((one) => new RegExp(cause, "u").test(one)),
    `${sentence}\nfollows no ${cause}`,
  );
}

/** The text of the panel with the current step. */
function panelOf(screen: string): { count: number; sentence: string; gaps: string } {
  const [, count, body = ""] =
    /Step \d+ of (\d+)[^\n]*\n([^╰]*)╰/u.exec(screen) ?? assert.fail(screen);
  const [sentence = "", ...gaps] = body
    .replaceAll(/[│\s]+/gu, " ")
    .trim()
    .split(" ! ");
  return { count: Number(count), sentence, gaps: gaps.join(" ") };
}

test(
  "slow-motion replay: every displayed step of a real failover is confirmed by the nodes' traces",
  { skip },
  async (context) => {
    const quorate = await LocalQuorate.prepare(context);
    await quorate.up();
    const terminal = Tmux.start(context, [process.execPath, PROGRAM, "dash"], {
      columns: 120,
      rows: 40,
      environment: { XDG_STATE_HOME: quorate.stateHome },
    });
    await terminal.shows(/HEALTHY/u);
    const [, killed] = /^Killed (n\d)/u.exec(await quorate.succeed("kill", "leader")) ?? [];
    await quorate.succeed("put", "after", "the failover");
    const header = new RegExp(`leader (?!${killed})(n\\d) +term (\\d+)`, "u");
    await terminal.shows(header);
    // Stepping takes long enough for another election, so the winner is noted before it.
    const [, leader, term] = header.exec(terminal.text()) ?? [];
    terminal.press("e");
    await terminal.shows(/Step \d+ of \d+ · u unfolds/u);
    terminal.press("u");
    await terminal.shows(/u folds them/u);
    terminal.press("Home");
    await terminal.shows(/✗ killed[^]*last reported/u);
    const { members } = await quorate.status();

    const traces = new Map<string, string[]>();
    for (const { id, address } of members) if (id !== killed) traces.set(id, await rowsAt(address));
    const shown: string[] = [];
    for (let count = 1; shown.length < count; terminal.press("Right")) {
      await terminal.shows(new RegExp(`Step ${shown.length + 1} of`, "u"));
      const panel = panelOf(terminal.text());
      ({ count } = panel);
      assert.doesNotMatch(panel.gaps, new RegExp(`${killed}'s trace`, "u"));
      prove(panel.sentence, shown, traces);
      shown.push(panel.sentence);
    }

    const story = shown.join("\n");
    assert.match(story, new RegExp(`^n\\d loses its connection to the leader ${killed}`, "mu"));
    assert.match(
      story,
      new RegExp(`^${leader} wins term ${term} [^]*^${leader} commits entry`, "mu"),
    );
    assert.doesNotMatch(story, new RegExp(`^${killed}`, "mu"));
  },
);
