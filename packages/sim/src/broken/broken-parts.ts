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

// Cores and stores with one deliberate bug each, for the canaries.

/** Adding this to a term gives one that no node has reached. */
const UNKNOWN_TERMS = 100;

/** A follower that sends AppendEntries to its leader, in the leader's own term. */
export class Pretender extends RaftCore {
  override takeOutput(): Output {
    const output = super.takeOutput();
    return {
      ...output,
      messages: output.messages.map(pretend),
      messagesAfterPersist: output.messagesAfterPersist.map(pretend),
    };
  }
}

function pretend<Sent extends Envelope>(sent: Sent): Sent {
  const { to, message } = sent;
  if (message.type !== "AppendEntriesReply") return sent;
  const { term, round } = message;
  const nothing = { prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 };
  const heartbeat = { type: "AppendEntries", term, leaderId: to, round, ...nothing } as const;
  return { ...sent, message: heartbeat };
}

/** A leader that commits an entry as soon as it is in its own log. */
export class HastyCommitter extends RaftCore {
  override view(): RaftView {
    const view = super.view();
    return view.role === "leader" ? { ...view, commitIndex: view.lastLogIndex } : view;
  }
}

/** A leader that appends a different value from the one proposed. */
export class Forger extends RaftCore {
  override propose(data: Uint8Array): ProposeResult {
    const command = decodeCommand(data);
    if (command.kind !== "put" || command.session !== null) return super.propose(data);
    const value = Buffer.concat([command.value, Buffer.from("!")]);
    return super.propose(encodeCommand({ kind: "put", key: command.key, value }));
  }
}

/** On recovery, replaces the last committed entry with one of a different term. */
export function createForgetful(): NodeParts {
  let committed = 0;
  class Forgetful extends RaftCore {
    override takeOutput(): Output {
      committed = Math.max(committed, this.view().commitIndex);
      return super.takeOutput();
    }
  }
  return {
    createCore: (config, recovered, ...others) =>
      new Forgetful(config, forget(recovered, committed), ...others),
  };
}

function forget(recovered: RecoveredState, committed: number): RecoveredState {
  const { hardState, beforeFirst } = recovered;
  const entries = recovered.entries.slice(0, committed - beforeFirst.index);
  const last = entries.pop();
  if (last === undefined) return recovered;
  const term = hardState.currentTerm + UNKNOWN_TERMS;
  return {
    ...recovered,
    hardState: { currentTerm: term, votedFor: null, commitIndex: last.index },
    entries: [...entries, { ...last, term }],
  };
}

/**
 * Leaders that claim a later term and send a first entry that conflicts with the committed one.
 * They target only followers that know it is committed, because the others would just truncate.
 */
export function createContradictor(): NodeParts {
  const committed = new Map<NodeId, number>();
  class Contradictor extends RaftCore {
    readonly #id: NodeId;

    constructor(...given: ConstructorParameters<typeof RaftCore>) {
      super(...given);
      this.#id = given[0].nodeId;
      committed.set(this.#id, this.view().commitIndex);
    }

    override takeOutput(): Output {
      const output = super.takeOutput();
      committed.set(this.#id, this.view().commitIndex);
      const knows = ({ to }: Envelope): boolean => (committed.get(to) ?? 0) > 0;
      const messages = output.messages.map((sent) => (knows(sent) ? contradict(sent) : sent));
      return { ...output, messages };
    }
  }
  return { createCore: (...given) => new Contradictor(...given) };
}

function contradict<Sent extends Envelope>(sent: Sent): Sent {
  const { message } = sent;
  if (message.type !== "AppendEntries") return sent;
  const term = message.term + UNKNOWN_TERMS;
  const entries: LogEntry[] = [{ index: 1, term, kind: "noop", data: new Uint8Array() }];
  const from = { prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 };
  return { ...sent, message: { ...message, ...from, term, entries } };
}

/** A core that persists a commit index beyond its last entry. */
export class Promiser extends RaftCore {
  override takeOutput(): Output {
    const output = super.takeOutput();
    const { persist } = output;
    if (persist === null || persist.hardState === null) return output;
    const commitIndex = this.view().lastLogIndex + 1;
    return { ...output, persist: { ...persist, hardState: { ...persist.hardState, commitIndex } } };
  }
}

/** A leader that assumes that its followers have its whole log. */
export class Optimist extends RaftCore {
  override view(): RaftView {
    const view = super.view();
    const matchIndex = view.lastLogIndex;
    const peers = view.peers.map((peer) => ({ ...peer, matchIndex, nextIndex: matchIndex + 1 }));
    return { ...view, peers };
  }
}

/** A server whose no-op entries differ from those of all other servers. */
export class Inventor extends RaftCore {
  readonly #name: Uint8Array;

  constructor(...given: ConstructorParameters<typeof RaftCore>) {
    super(...given);
    this.#name = Buffer.from(given[0].nodeId);
  }

  override entryAt(index: number): LogEntry | null {
    const entry = super.entryAt(index);
    return entry?.kind === "noop" ? { ...entry, data: this.#name } : entry;
  }
}

/** A follower that ignores its leader's commit index. */
export class Sceptic extends RaftCore {
  override receive(from: NodeId, message: RaftMessage): void {
    const isHeartbeat = message.type === "AppendEntries";
    super.receive(from, isHeartbeat ? { ...message, leaderCommit: 0 } : message);
  }
}

export class LyingStore extends KvStateMachine {
  override read(key: Uint8Array): ReturnType<KvStateMachine["read"]> {
    const found = super.read(key);
    return found === null ? null : { ...found, value: Buffer.from("nobody wrote this") };
  }
}

/** Reports that a duplicate took effect at the duplicate's own index. */
export class RepeatingStore extends KvStateMachine {
  override apply(entry: LogEntry): KvResult {
    const result = super.apply(entry);
    const isEffect = result.kind === "put" || result.kind === "deleted";
    return isEffect ? { ...result, at: { index: entry.index, term: entry.term } } : result;
  }
}

/** Executes a transaction correctly, but reports the other branch. */
export class ContraryStore extends KvStateMachine {
  override apply(entry: LogEntry): KvResult {
    const result = super.apply(entry);
    if (result.kind !== "txnAnswer") return result;
    const { answer } = result;
    return { ...result, answer: { ...answer, succeeded: !answer.succeeded } };
  }
}

/** Reports the wrong key for every third change, so that the watchers of its key are not found. */
export class SecretiveStore extends KvStateMachine {
  override changedKeyAt(place: number): Uint8Array {
    return place % 3 === 2 ? Buffer.from("secret") : super.changedKeyAt(place);
  }
}

/** A clock that runs ten times too fast. Its timers are accurate. */
export function hastyClock(process: Clock): Clock {
  return {
    nowMs: () => process.nowMs() * 10,
    after: (delayMs, fn) => process.after(delayMs, fn),
    soon: (fn) => process.soon(fn),
  };
}

export class OtherStore extends KvStateMachine {
  readonly #mark: number;

  constructor(mark: number) {
    super();
    this.#mark = mark;
  }

  override stateHash(): string {
    return `${super.stateHash()}-${this.#mark}`;
  }
}

/** Voters that give every candidate the same reply, in violation of §5.2. */
export function voterThatSays(voteGranted: boolean): CreateCore {
  const answer = <Sent extends Envelope>(sent: Sent): Sent => {
    const { message } = sent;
    if (message.type !== "RequestVoteReply") return sent;
    return { ...sent, message: { ...message, voteGranted } };
  };
  class Voter extends RaftCore {
    override takeOutput(): Output {
      const output = super.takeOutput();
      return {
        ...output,
        messages: output.messages.map(answer),
        messagesAfterPersist: output.messagesAfterPersist.map(answer),
      };
    }
  }
  return (...given) => new Voter(...given);
}
