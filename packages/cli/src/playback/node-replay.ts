import type { RaftCore, SavedCheckpoint } from "@quorate/node/playback";
import { allVoters, CoreReplay, majorityOf } from "@quorate/node/playback";
import type { Configuration, NodeId, RaftMessage } from "@quorate/wire";
import { decodeConfiguration } from "@quorate/wire";
import { entryOf, type Row } from "@quorate/wire/trace";
import {
  type DecisionContext,
  refusalClause,
  describeTransition,
  type ElectionAction,
} from "./decision-wording.ts";
import type { NodeSnapshot } from "./episode.ts";
import { membershipIn } from "./membership.ts";
import { ENTRIES_SHOWN } from "./node-detail.ts";
import { validateCheckpoint, parseNodeId, parseRole, parseUint } from "./trace-page.ts";

/** What a node decided on one input. */
export interface Decisions {
  readonly transitions: (ElectionAction & { readonly before: NodeSnapshot })[];
  /**
   * Set if the node refused a vote or pre-vote. `clause` is the reason, worded as part of a
   * sentence.
   */
  voteRefusal: { readonly clause: string; readonly sendsNoReply: boolean } | null;
}

/**
 * An effect is an output of the Raft core. These kinds of effects must be the same in the replay
 * and in the trace: a random number drawn (`dice`), a message sent, data stored, entries applied,
 * and a change of role or term (`state`). Each kind is either shown to the user, or proves that the
 * replayed core decided as the real node did.
 */
const COMPARED_EFFECTS: ReadonlySet<unknown> = new Set(["dice", "send", "store", "apply", "state"]);

const TRANSITION_BY_ROLE = {
  follower: "other",
  preCandidate: "preVote",
  candidate: "candidate",
  leader: "won",
} as const;

/**
 * Reconstructs a node's state after each row of its trace, and the reasons for its decisions. A
 * trace records neither, so its inputs are replayed on a real Raft core. If the node ran another
 * version, the replay may diverge: the core's effects differ from the recorded ones. From then on,
 * the state is derived from the recorded effects alone, and no reasons are known.
 */
export class NodeReplay {
  readonly id: NodeId;
  readonly isPreVoteEnabled: boolean;
  readonly electionTicks: number;
  state: NodeSnapshot;
  configuration: Configuration;
  /** The state when the replay was last known to match the trace. */
  #confirmedState: NodeSnapshot;
  #replay: CoreReplay | null;
  #currentInput: { readonly row: Row; readonly message: RaftMessage | null } = {
    row: [],
    message: null,
  };
  #decisions: Decisions = { transitions: [], voteRefusal: null };
  readonly #onChecked: (stateIfDiverged: NodeSnapshot | null) => void;

  /**
   * @param onChecked - called whenever the replay so far has been checked against the trace. Its
   * argument is null if they agree. Otherwise it is the state to fall back to, and the decisions
   * returned since the previous call are unreliable.
   */
  constructor(
    id: NodeId,
    checkpoint: SavedCheckpoint,
    onChecked: (stateIfDiverged: NodeSnapshot | null) => void,
  ) {
    validateCheckpoint(checkpoint);
    this.#replay = new CoreReplay(checkpoint);
    const { core, config } = this.#replay;
    this.id = id;
    this.isPreVoteEnabled = config.plainElections !== true;
    this.electionTicks = parseUint(config.electionTicks);
    this.configuration = core.configuration;
    this.state = this.#confirmedState = captureState(id, core, core.commitIndex);
    this.#onChecked = onChecked;
    core.observe({
      changes: (reason) => {
        const before = this.#captureState(core);
        this.#decisions.transitions.push({
          ...describeTransition(reason, this.#decisionContext(core)),
          before,
        });
      },
      refuses: (reason, sendsNoReply) => {
        const { message } = this.#currentInput;
        if (message?.type !== "PreVote" && message?.type !== "RequestVote") return;
        const clause = refusalClause(reason, this.#decisionContext(core), message);
        this.#decisions.voteRefusal = { clause, sendsNoReply };
      },
    });
  }

  /** The Raft core on which the trace is replayed. Null once the replay has diverged from the trace. */
  get core(): RaftCore | null {
    return this.#replay?.core ?? null;
  }

  /**
   * Replays one input row of the trace. `message` is the Raft message that the row delivers, if
   * any. `effects` are the outputs that the trace recorded for this input.
   */
  step(row: Row, message: RaftMessage | null, effects: readonly Row[]): Decisions {
    const replay = this.#replay;
    if (replay === null) return this.#applyRecordedEffects(effects);
    this.#currentInput = { row, message };
    this.#decisions = { transitions: [], voteRefusal: null };
    if (!replayMatches(replay, row, effects)) {
      this.#replay = null;
      this.state = { ...this.#confirmedState, votes: null, logTail: [] };
      this.#onChecked(this.state);
      return this.#applyRecordedEffects(effects);
    }
    this.state = this.#captureState(replay.core);
    this.configuration = replay.core.configuration;
    if (row[0] === "takeOutput" || effects.at(-1)?.[0] === "state") {
      this.#confirmedState = this.state;
      this.#onChecked(null);
    }
    return this.#decisions;
  }

  markApplied(index: number): void {
    this.state = { ...this.state, commitIndex: Math.max(this.state.commitIndex, index) };
  }

  /** Whether the log has this entry. Assumed to be true once the replay has diverged. */
  hasEntry(index: number, term: number): boolean {
    return this.core === null || this.core.termAt(index) === term;
  }

  /**
   * Captures the core's state, except that a leader keeps its previous commit index.
   * {@link markApplied} advances that index later, so the viewer sees it change in the playback
   * step that explains the commit.
   */
  #captureState(core: RaftCore): NodeSnapshot {
    return captureState(this.id, core, (core.role === "leader" ? this.state : core).commitIndex);
  }

  #decisionContext(core: RaftCore): DecisionContext {
    const { id, electionTicks } = this;
    const supporters = tallyVotes(core)?.from ?? [];
    const { isPreVoteEnabled } = this;
    return {
      id,
      electionTicks,
      isPreVoteEnabled,
      view: core.view(),
      supporters,
      peer: String(this.#currentInput.row[1]),
    };
  }

  /** Takes the state from the recorded effects. */
  #applyRecordedEffects(effects: readonly Row[]): Decisions {
    const { id, state: before } = this;
    const [, role = before.role, term = before.term] =
      effects.find(([kind]) => kind === "state") ?? [];
    const votedFor = term === before.term ? before.votedFor : null;
    this.state = { ...before, role: parseRole(role), term: parseUint(term), votedFor };
    for (const row of effects) if (row[0] === "store") this.#applyStoreEffect(row);
    const { state } = this;
    if (state.role === before.role && term === before.term) {
      return { transitions: [], voteRefusal: null };
    }
    const roleName = state.role === "preCandidate" ? "pre-candidate" : state.role;
    const sentence = `${id} is now a ${roleName} in term ${state.term}.`;
    // Playback groups transitions by election. A pre-vote, or a leader stepping down, leaves the
    // term unchanged, but leads up to the next term's election.
    const belongsToNextTerm =
      role === "preCandidate" || (term === before.term && before.role !== "candidate");
    const transition = {
      transitionKind: TRANSITION_BY_ROLE[state.role],
      term: state.term + (belongsToNextTerm ? 1 : 0),
    };
    return { transitions: [{ ...transition, sentence, before }], voteRefusal: null };
  }

  /**
   * Updates the state from a `store` row: `["store", sequence, changes as JSON, ...entries]`. Each
   * entry takes three cells: index, term and content. Only a configuration's content is a string.
   */
  #applyStoreEffect([, , changes, ...entries]: Row): void {
    const { hardState } = JSON.parse(String(changes ?? "{}")) as {
      readonly hardState?: { readonly votedFor: unknown } | null;
    };
    const { votedFor } = hardState ?? this.state;
    const encodedConfiguration = entries.findLast((cell) => typeof cell === "string");
    if (encodedConfiguration !== undefined) {
      this.configuration = decodeConfiguration(entryOf(0, 0, encodedConfiguration).data);
    }
    this.state = {
      ...this.state,
      votedFor: votedFor === null ? null : parseNodeId(votedFor),
      lastIndex: parseUint(entries.at(-3) ?? this.state.lastIndex),
      membership: membershipIn(this.configuration, this.id),
    };
  }
}

function replayMatches(replay: CoreReplay, input: Row, effects: readonly Row[]): boolean {
  let replayed: Row[];
  try {
    replayed = replay.step(input, effects).filter(([kind]) => COMPARED_EFFECTS.has(kind));
  } catch {
    return false;
  }
  const recorded = effects.filter(([kind]) => COMPARED_EFFECTS.has(kind));
  return (
    replayed.length === recorded.length && replayed.every((row, at) => rowsMatch(row, recorded[at]))
  );
}

/**
 * Whether a replayed row equals the recorded one. In rows that carry log entries, text cells are
 * not compared, because releases encode configuration entries differently.
 */
function rowsMatch(replayed: Row, recorded: Row = []): boolean {
  const hasEntries =
    replayed[0] === "store" || replayed[0] === "apply" || replayed[3] === "AppendEntries";
  return (
    replayed.length === recorded.length &&
    replayed.every(
      (cell, at) => cell === recorded[at] || (hasEntries && at > 1 && typeof cell === "string"),
    )
  );
}

function captureState(id: NodeId, core: RaftCore, commitIndex: number): NodeSnapshot {
  return {
    role: parseRole(core.role),
    term: parseUint(core.currentTerm),
    votedFor: core.votedFor,
    votes: tallyVotes(core),
    lastIndex: parseUint(core.lastLogIndex),
    commitIndex: parseUint(commitIndex),
    membership: membershipIn(core.configuration, id),
    logTail: core.termRuns(ENTRIES_SHOWN),
  };
}

/**
 * Counts a candidate's votes. In a joint configuration, `needed` is the votes so far plus the
 * fewest further votes that would give a majority of both the old and the new voters.
 */
function tallyVotes(core: RaftCore): NodeSnapshot["votes"] {
  if (core.role !== "candidate" && core.role !== "preCandidate") return null;
  const votes = new Map(core.image().votes);
  const from = allVoters(core.configuration).filter((id) => votes.get(id) === true);
  const { voters, votersOutgoing } = core.configuration;
  if (votersOutgoing.length === 0) return { from, needed: majorityOf(voters.length) };
  const missingVotes = [voters, votersOutgoing].map(
    (voterSet) => majorityOf(voterSet.length) - voterSet.filter((id) => from.includes(id)).length,
  );
  const remainingSharedVoters = voters.filter(
    (id) => votersOutgoing.includes(id) && !from.includes(id),
  );
  const totalMissingVotes = missingVotes.reduce((total, count) => total + count);
  return {
    from,
    needed:
      from.length + Math.max(0, ...missingVotes, totalMissingVotes - remainingSharedVoters.length),
  };
}
