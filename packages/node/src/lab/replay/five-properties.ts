import type { LogEntry, LogIndex, NodeId } from "@quorate/wire";
import { CommittedLedger } from "../model/checkers/committed-ledger.ts";
import { ElectionLedger } from "../model/checkers/election-ledger.ts";
import { type Invariant, InvariantViolation } from "../model/checkers/invariant-violation.ts";
import { checkLeaderAppendOnly } from "../model/checkers/leader-append-only.ts";
import { LogMatching } from "../model/checkers/log-matching.ts";
import { LogMirror } from "../model/checkers/log-mirror.ts";
import type { RaftView } from "../../raft/index.ts";

/** A node's state at one moment of a recorded run. */
export interface ObservedState extends Pick<
  RaftView,
  "role" | "currentTerm" | "commitIndex" | "lastApplied"
> {
  readonly nodeId: NodeId;
  /** The index just before `log`. All entries up to it are committed. */
  readonly baseIndex: LogIndex;
  readonly log: readonly LogEntry[];
}

/** The first violation of each invariant that failed. */
export type Violations = ReadonlyMap<Invariant, string>;

/**
 * Checks the five properties of Raft's Figure 3 with the simulator's checkers. Unlike a simulation,
 * it goes on after a violation, to find every property that fails.
 */
export class FiveProperties {
  readonly #violations = new Map<Invariant, string>();
  readonly #elections = new ElectionLedger();
  readonly #nodes = new Map<NodeId, { state: ObservedState; mirror: LogMirror }>();
  #logMatching = new LogMatching();
  #ledger = new CommittedLedger(() => undefined);

  get violations(): Violations {
    return this.#violations;
  }

  /** States must be observed in causal order. */
  observe(observed: ObservedState): void {
    const { nodeId, role, currentTerm, baseIndex, log } = observed;
    if (baseIndex > this.#ledger.lastIndex) this.#beginAfter(baseIndex);
    const { startIndex } = this.#ledger;
    const state = {
      ...observed,
      baseIndex: Math.max(baseIndex, startIndex),
      log: log.filter(({ index }) => index > startIndex),
    };
    const mirror = this.#observeLog(state);
    if (role === "leader") {
      this.#check(() => this.#elections.leaderSeen(currentTerm, nodeId));
      this.#check(() =>
        this.#ledger.leaderElected(nodeId, currentTerm, (index) => mirror.chainHashAt(index)),
      );
    }
    for (const entry of state.log) {
      const { index } = entry;
      if (index <= state.commitIndex && index > this.#ledger.lastIndex) {
        this.#ledger.recordCommit(nodeId, currentTerm, entry, mirror.chainHashAt(index) ?? 0);
      }
      if (index <= state.lastApplied) {
        this.#check(() => this.#ledger.entryApplied(nodeId, entry, ""));
      }
    }
  }

  /** A recovered cluster begins with a snapshot, whose entries no recorded node has committed. */
  #beginAfter(index: LogIndex): void {
    this.#ledger = new CommittedLedger(() => undefined, index);
    this.#logMatching = new LogMatching();
    this.#nodes.clear();
  }

  #observeLog(state: ObservedState): LogMirror {
    const { nodeId, baseIndex, log } = state;
    const previous = this.#nodes.get(nodeId);
    // A mirror cannot grow backwards, as a log does if a crash undoes its compaction.
    const mirror =
      previous !== undefined && previous.state.baseIndex <= baseIndex
        ? previous.mirror
        : new LogMirror((index) => this.#ledger.chainHashAt(index));
    this.#nodes.set(nodeId, { state, mirror });
    const { truncatedFrom } = mirror.update(
      baseIndex + log.length,
      (index) => log[index - baseIndex - 1] ?? null,
      baseIndex + 1,
    );
    if (previous !== undefined && truncatedFrom !== null) {
      this.#check(() => checkLeaderAppendOnly(nodeId, previous.state, state, truncatedFrom));
    }
    for (const { index, term } of log) {
      const hash = mirror.chainHashAt(index) ?? 0;
      this.#check(() => this.#logMatching.entrySeen(index, term, hash, nodeId));
    }
    return mirror;
  }

  #check(checker: () => void): void {
    try {
      checker();
    } catch (error) {
      if (!(error instanceof InvariantViolation)) throw error;
      const { invariant, message } = error;
      if (!this.#violations.has(invariant)) this.#violations.set(invariant, message);
    }
  }
}
