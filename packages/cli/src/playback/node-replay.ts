import type { RaftCore, SavedCheckpoint } from "@quorate/node/playback";
import { allVoters, CoreReplay, isVoter, majorityOf } from "@quorate/node/playback";
import type { Configuration, NodeId, RaftMessage } from "@quorate/wire";
import { decodeConfiguration } from "@quorate/wire";
import { entryOf, type Row } from "@quorate/wire/trace";
import { type Deciding, refusalClause, turnOf, type TurnInTerm } from "./decision-wording.ts";
import type { NodeSnapshot } from "./episode.ts";
import { ENTRIES_SHOWN } from "./node-detail.ts";
import { checkCheckpoint, nodeIdOf, roleOf, whole } from "./trace-page.ts";

/** What a node decided on one input. */
export interface Decisions {
  readonly turns: (TurnInTerm & { readonly before: NodeSnapshot })[];
  refusal: { readonly clause: string; readonly isSilent: boolean } | null;
}

/** The effects that slow motion shows, or that prove a decision. */
const COMPARED: ReadonlySet<unknown> = new Set(["dice", "send", "store", "apply", "state"]);

const TURN_OF_ROLE = {
  follower: "other",
  preCandidate: "preVote",
  candidate: "candidate",
  leader: "won",
} as const;

/**
 * A node's state between the rows of its trace, and the reasons for its decisions. A trace has
 * neither, so the real core replays it. The node may have run another version: once the core's
 * effects differ from the recorded ones, the state comes from those alone, and there are no reasons.
 */
export class NodeReplay {
  readonly id: NodeId;
  readonly hasPreVotes: boolean;
  readonly electionTicks: number;
  state: NodeSnapshot;
  configuration: Configuration;
  /** The last state that the recorded effects confirm. */
  #confirmed: NodeSnapshot;
  #replay: CoreReplay | null;
  #input: { readonly row: Row; readonly message: RaftMessage | null } = { row: [], message: null };
  #decisions: Decisions = { turns: [], refusal: null };
  readonly #onChecked: (stateIfWrong: NodeSnapshot | null) => void;

  /**
   * @param onChecked - called when the recorded effects confirm or refute the decisions since its
   * last call
   */
  constructor(
    id: NodeId,
    checkpoint: SavedCheckpoint,
    onChecked: (stateIfWrong: NodeSnapshot | null) => void,
  ) {
    checkCheckpoint(checkpoint);
    this.#replay = new CoreReplay(checkpoint);
    const { core, config } = this.#replay;
    this.id = id;
    this.hasPreVotes = config.plainElections !== true;
    this.electionTicks = whole(config.electionTicks);
    this.configuration = core.configuration;
    this.state = this.#confirmed = snapshotOf(id, core, core.commitIndex);
    this.#onChecked = onChecked;
    core.observe({
      changes: (reason) => {
        const before = this.#snapshot(core);
        this.#decisions.turns.push({ ...turnOf(reason, this.#deciding(core)), before });
      },
      refuses: (reason, isSilent) => {
        const { message } = this.#input;
        if (message?.type !== "PreVote" && message?.type !== "RequestVote") return;
        const clause = refusalClause(reason, this.#deciding(core), message);
        this.#decisions.refusal = { clause, isSilent };
      },
    });
  }

  /** Null once the core has diverged. */
  get core(): RaftCore | null {
    return this.#replay?.core ?? null;
  }

  /** Applies the input `row`, which delivers `message` and had the recorded `effects`. */
  step(row: Row, message: RaftMessage | null, effects: readonly Row[]): Decisions {
    const replay = this.#replay;
    if (replay === null) return this.#follow(effects);
    this.#input = { row, message };
    this.#decisions = { turns: [], refusal: null };
    if (!agrees(replay, row, effects)) {
      this.#replay = null;
      this.state = { ...this.#confirmed, votes: null, logTail: [] };
      this.#onChecked(this.state);
      return this.#follow(effects);
    }
    this.state = this.#snapshot(replay.core);
    this.configuration = replay.core.configuration;
    if (row[0] === "takeOutput" || effects.at(-1)?.[0] === "state") {
      this.#confirmed = this.state;
      this.#onChecked(null);
    }
    return this.#decisions;
  }

  applied(index: number): void {
    this.state = { ...this.state, commitIndex: Math.max(this.state.commitIndex, index) };
  }

  /** Whether the log has this entry. Without a core, it is assumed to. */
  has(index: number, term: number): boolean {
    return this.core === null || this.core.termAt(index) === term;
  }

  /** A leader's commit index advances with {@link applied}, where a step explains it. */
  #snapshot(core: RaftCore): NodeSnapshot {
    return snapshotOf(this.id, core, (core.role === "leader" ? this.state : core).commitIndex);
  }

  #deciding(core: RaftCore): Deciding {
    const { id, electionTicks } = this;
    const supporters = tallyOf(core)?.from ?? [];
    const { hasPreVotes } = this;
    return {
      id,
      electionTicks,
      hasPreVotes,
      view: core.view(),
      supporters,
      peer: String(this.#input.row[1]),
    };
  }

  /** Takes the state from the recorded effects. */
  #follow(effects: readonly Row[]): Decisions {
    const { id, state: before } = this;
    const [, role = before.role, term = before.term] =
      effects.find(([kind]) => kind === "state") ?? [];
    const votedFor = term === before.term ? before.votedFor : null;
    this.state = { ...before, role: roleOf(role), term: whole(term), votedFor };
    for (const row of effects) if (row[0] === "store") this.#followStore(row);
    const { state } = this;
    if (state.role === before.role && term === before.term) return { turns: [], refusal: null };
    const name = state.role === "preCandidate" ? "pre-candidate" : state.role;
    const sentence = `${id} is now a ${name} in term ${state.term}.`;
    // A pre-vote and a resignation belong to the election of the next term.
    const isNext = role === "preCandidate" || (term === before.term && before.role !== "candidate");
    const turn = { turn: TURN_OF_ROLE[state.role], term: state.term + (isNext ? 1 : 0) };
    return { turns: [{ ...turn, sentence, before }], refusal: null };
  }

  #followStore([, , changes, ...entries]: Row): void {
    const { hardState } = JSON.parse(String(changes ?? "{}")) as {
      readonly hardState?: { readonly votedFor: unknown } | null;
    };
    const { votedFor } = hardState ?? this.state;
    const content = entries.findLast((cell) => typeof cell === "string");
    if (content !== undefined) {
      this.configuration = decodeConfiguration(entryOf(0, 0, content).data);
    }
    this.state = {
      ...this.state,
      votedFor: votedFor === null ? null : nodeIdOf(votedFor),
      lastIndex: whole(entries.at(-3) ?? this.state.lastIndex),
      isVoter: isVoter(this.configuration, this.id),
    };
  }
}

function agrees(replay: CoreReplay, input: Row, effects: readonly Row[]): boolean {
  let replayed: Row[];
  try {
    replayed = replay.step(input, effects).filter(([kind]) => COMPARED.has(kind));
  } catch {
    return false;
  }
  const recorded = effects.filter(([kind]) => COMPARED.has(kind));
  return (
    replayed.length === recorded.length && replayed.every((row, at) => isAlike(row, recorded[at]))
  );
}

/** Versions encode configurations differently, so the text in rows with entries may differ. */
function isAlike(row: Row, other: Row = []): boolean {
  const hasEntries = row[0] === "store" || row[0] === "apply" || row[3] === "AppendEntries";
  return (
    row.length === other.length &&
    row.every(
      (cell, at) => cell === other[at] || (hasEntries && at > 1 && typeof cell === "string"),
    )
  );
}

function snapshotOf(id: NodeId, core: RaftCore, commitIndex: number): NodeSnapshot {
  return {
    role: roleOf(core.role),
    term: whole(core.currentTerm),
    votedFor: core.votedFor,
    votes: tallyOf(core),
    lastIndex: whole(core.lastLogIndex),
    commitIndex: whole(commitIndex),
    isVoter: isVoter(core.configuration, id),
    logTail: core.termRuns(ENTRIES_SHOWN),
  };
}

/** While joint, a candidate needs what it has, plus enough for a majority of each half. */
function tallyOf(core: RaftCore): NodeSnapshot["votes"] {
  if (core.role !== "candidate" && core.role !== "preCandidate") return null;
  const votes = new Map(core.image().votes);
  const from = allVoters(core.configuration).filter((id) => votes.get(id) === true);
  const { voters, votersOutgoing } = core.configuration;
  if (votersOutgoing.length === 0) return { from, needed: majorityOf(voters.length) };
  const lacking = [voters, votersOutgoing].map(
    (half) => majorityOf(half.length) - half.filter((id) => from.includes(id)).length,
  );
  const shared = voters.filter((id) => votersOutgoing.includes(id) && !from.includes(id));
  const sum = lacking.reduce((total, count) => total + count);
  return { from, needed: from.length + Math.max(0, ...lacking, sum - shared.length) };
}
