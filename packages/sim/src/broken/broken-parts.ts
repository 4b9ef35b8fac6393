import type { LogEntry, NodeId, RaftMessage } from "@quorate/wire";
import { decodeCommand, encodeCommand } from "@quorate/node/internal/kv/commands/command-codec";
import type { KvResult } from "@quorate/node/internal/kv/commands/kv-result";
import { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import type {
  Envelope,
  Output,
  ProposeResult,
  RaftView,
  RecoveredState,
} from "@quorate/node/internal/raft/index";
import { RaftCore } from "@quorate/node/internal/raft/index";
import type { Clock } from "@quorate/node/internal/ports/clock";
import type { CreateCore } from "@quorate/node/internal/driver/raft-driver";
import type { NodeParts } from "../machine/node-settings.ts";

// Raft cores and stores with one deliberate bug each. canaries.ts runs simulations with them, to
// verify that the simulator's checks detect each bug.

/** Added to the current term to get a term that no node has reached. */
const FUTURE_TERM_OFFSET = 100;

/** A follower that sends AppendEntries to its leader, in the leader's own term. */
export class FalseLeaderCore extends RaftCore {
  override takeOutput(): Output {
    const output = super.takeOutput();
    return {
      ...output,
      messages: output.messages.map(replaceWithHeartbeat),
      messagesAfterPersist: output.messagesAfterPersist.map(replaceWithHeartbeat),
    };
  }
}

function replaceWithHeartbeat<Sent extends Envelope>(envelope: Sent): Sent {
  const { to, message } = envelope;
  if (message.type !== "AppendEntriesReply") return envelope;
  const { term, round } = message;
  const emptyFields = { prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 };
  const heartbeat = { type: "AppendEntries", term, leaderId: to, round, ...emptyFields } as const;
  return { ...envelope, message: heartbeat };
}

/** A leader that commits an entry as soon as it is in its own log. */
export class EarlyCommitCore extends RaftCore {
  override view(): RaftView {
    const view = super.view();
    return view.role === "leader" ? { ...view, commitIndex: view.lastLogIndex } : view;
  }
}

/** A leader that appends a different value from the one proposed. */
export class AlteredValueCore extends RaftCore {
  override propose(data: Uint8Array): ProposeResult {
    const command = decodeCommand(data);
    if (command.kind !== "put" || command.session !== null) return super.propose(data);
    const value = Buffer.concat([command.value, Buffer.from("!")]);
    return super.propose(encodeCommand({ kind: "put", key: command.key, value }));
  }
}

/**
 * Creates a Raft core that, after a restart, replaces its last committed entry with one of a
 * different term.
 */
export function createCorruptRecovery(): NodeParts {
  let highestCommitIndex = 0;
  class CommitTrackingCore extends RaftCore {
    override takeOutput(): Output {
      highestCommitIndex = Math.max(highestCommitIndex, this.view().commitIndex);
      return super.takeOutput();
    }
  }
  return {
    createCore: (config, recovered, ...others) =>
      new CommitTrackingCore(
        config,
        replaceLastCommitted(recovered, highestCommitIndex),
        ...others,
      ),
  };
}

function replaceLastCommitted(recovered: RecoveredState, commitIndex: number): RecoveredState {
  const { hardState, beforeFirst } = recovered;
  const entries = recovered.entries.slice(0, commitIndex - beforeFirst.index);
  const last = entries.pop();
  if (last === undefined) return recovered;
  const term = hardState.currentTerm + FUTURE_TERM_OFFSET;
  return {
    ...recovered,
    hardState: { currentTerm: term, votedFor: null, commitIndex: last.index },
    entries: [...entries, { ...last, term }],
  };
}

/**
 * Leaders that claim a later term and send a conflicting entry at index 1. They target only
 * followers that know entry 1 to be committed, because the others would just truncate their logs.
 */
export function createConflictingLeader(): NodeParts {
  const commitIndexByNode = new Map<NodeId, number>();
  class ConflictingLeaderCore extends RaftCore {
    readonly #id: NodeId;

    constructor(...args: ConstructorParameters<typeof RaftCore>) {
      super(...args);
      this.#id = args[0].nodeId;
      commitIndexByNode.set(this.#id, this.view().commitIndex);
    }

    override takeOutput(): Output {
      const output = super.takeOutput();
      commitIndexByNode.set(this.#id, this.view().commitIndex);
      const recipientHasCommitted = ({ to }: Envelope): boolean =>
        (commitIndexByNode.get(to) ?? 0) > 0;
      const messages = output.messages.map((envelope) =>
        recipientHasCommitted(envelope) ? withConflictingEntry(envelope) : envelope,
      );
      return { ...output, messages };
    }
  }
  return { createCore: (...args) => new ConflictingLeaderCore(...args) };
}

function withConflictingEntry<Sent extends Envelope>(envelope: Sent): Sent {
  const { message } = envelope;
  if (message.type !== "AppendEntries") return envelope;
  const term = message.term + FUTURE_TERM_OFFSET;
  const entries: LogEntry[] = [{ index: 1, term, kind: "noop", data: new Uint8Array() }];
  const logStartFields = { prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 };
  return { ...envelope, message: { ...message, ...logStartFields, term, entries } };
}

/** A core that persists a commit index beyond its last entry. */
export class CommitBeyondLogCore extends RaftCore {
  override takeOutput(): Output {
    const output = super.takeOutput();
    const { persist } = output;
    if (persist === null || persist.hardState === null) return output;
    const commitIndex = this.view().lastLogIndex + 1;
    return { ...output, persist: { ...persist, hardState: { ...persist.hardState, commitIndex } } };
  }
}

/** A leader that assumes that its followers have its whole log. */
export class WrongMatchIndexCore extends RaftCore {
  override view(): RaftView {
    const view = super.view();
    const matchIndex = view.lastLogIndex;
    const peers = view.peers.map((peer) => ({ ...peer, matchIndex, nextIndex: matchIndex + 1 }));
    return { ...view, peers };
  }
}

/** A server whose no-op entries differ from those of all other servers. */
export class DivergentNoopCore extends RaftCore {
  readonly #nodeIdBytes: Uint8Array;

  constructor(...args: ConstructorParameters<typeof RaftCore>) {
    super(...args);
    this.#nodeIdBytes = Buffer.from(args[0].nodeId);
  }

  override entryAt(index: number): LogEntry | null {
    const entry = super.entryAt(index);
    return entry?.kind === "noop" ? { ...entry, data: this.#nodeIdBytes } : entry;
  }
}

/** A follower that ignores its leader's commit index. */
export class IgnoredCommitCore extends RaftCore {
  override receive(from: NodeId, message: RaftMessage): void {
    const isAppendEntries = message.type === "AppendEntries";
    super.receive(from, isAppendEntries ? { ...message, leaderCommit: 0 } : message);
  }
}

export class WrongValueStore extends KvStateMachine {
  override read(key: Uint8Array): ReturnType<KvStateMachine["read"]> {
    const found = super.read(key);
    return found === null ? null : { ...found, value: Buffer.from("nobody wrote this") };
  }
}

/** Reports that a retried write took effect at the retry's log index, instead of the original's. */
export class WrongRetryIndexStore extends KvStateMachine {
  override apply(entry: LogEntry): KvResult {
    const result = super.apply(entry);
    const isWriteResult = result.kind === "put" || result.kind === "deleted";
    return isWriteResult ? { ...result, at: { index: entry.index, term: entry.term } } : result;
  }
}

/** Executes a transaction correctly, but reports the other branch. */
export class WrongBranchStore extends KvStateMachine {
  override apply(entry: LogEntry): KvResult {
    const result = super.apply(entry);
    if (result.kind !== "txnAnswer") return result;
    const { answer } = result;
    return { ...result, answer: { ...answer, succeeded: !answer.succeeded } };
  }
}

/** Reports the wrong key for every third change, so that watchers of the real key miss the change. */
export class HiddenChangeStore extends KvStateMachine {
  override changedKeyAt(position: number): Uint8Array {
    return position % 3 === 2 ? Buffer.from("secret") : super.changedKeyAt(position);
  }
}

/**
 * A clock whose `nowMs` runs ten times too fast, while its timers still fire after the correct
 * delay.
 */
export function fastClock(baseClock: Clock): Clock {
  return {
    nowMs: () => baseClock.nowMs() * 10,
    after: (delayMs, fn) => baseClock.after(delayMs, fn),
    soon: (fn) => baseClock.soon(fn),
  };
}

export class DivergentHashStore extends KvStateMachine {
  readonly #hashSuffix: number;

  constructor(hashSuffix: number) {
    super();
    this.#hashSuffix = hashSuffix;
  }

  override stateHash(): string {
    return `${super.stateHash()}-${this.#hashSuffix}`;
  }
}

/** Voters that give every candidate the same reply, in violation of §5.2. */
export function fixedVoteCore(voteGranted: boolean): CreateCore {
  const overrideVote = <Sent extends Envelope>(envelope: Sent): Sent => {
    const { message } = envelope;
    if (message.type !== "RequestVoteReply") return envelope;
    return { ...envelope, message: { ...message, voteGranted } };
  };
  class Voter extends RaftCore {
    override takeOutput(): Output {
      const output = super.takeOutput();
      return {
        ...output,
        messages: output.messages.map(overrideVote),
        messagesAfterPersist: output.messagesAfterPersist.map(overrideVote),
      };
    }
  }
  return (...args) => new Voter(...args);
}
