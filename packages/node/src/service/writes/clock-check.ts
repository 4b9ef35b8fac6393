import type { NodeId } from "@quorate/wire";
import type { Clock } from "../../ports/clock.ts";
import { quorumValue } from "../../raft/index.ts";
import { CLOCK_TOLERANCE_MS, type ClockSources, type MajorityClock } from "./majority-clock.ts";

interface Dependencies extends Omit<ClockSources, "wallClockOf"> {
  readonly clock: Pick<Clock, "nowMs">;
  readonly majorityClock: Pick<MajorityClock, "notPassedMs">;
  /** Resolves with true once the peer's wall clock has been read anew. */
  readonly readWallClock: (peer: NodeId) => Promise<boolean>;
}

/** After this long, the regular Pongs have told whether the others' clocks have stepped too. */
const DOUBT_MS = 3000;
/** The others may step a moment after this node, so their answers are good only for this long. */
const ANSWER_LIFE_MS = 50;

/** One reading of all voters' clocks. */
interface Round {
  /** When a majority had answered. */
  answeredAtMs: number;
}

/**
 * When a leader's wall clock steps, either it has gone wrong, or all clocks have been set and its
 * readings of them are outdated. Only the other voters can tell, so it asks them.
 */
export class ClockCheck {
  readonly #node: Dependencies;
  /** This node's wall clock minus its monotonic one, at the last check. */
  #offsetMs: number;
  #steppedAtMs = -Infinity;
  #round: Round | null = null;

  constructor(node: Dependencies) {
    this.#node = node;
    this.#offsetMs = node.wallMs() - node.clock.nowMs();
  }

  /** Whether the majority's time is known. If it is not, the voters are asked: call again soon. */
  isSettled(): boolean {
    const { clock, wallMs, majorityClock } = this.#node;
    const nowMs = clock.nowMs();
    const ownMs = wallMs();
    if (Math.abs(ownMs - nowMs - this.#offsetMs) > CLOCK_TOLERANCE_MS) {
      this.#steppedAtMs = nowMs;
      this.#round = null;
    }
    this.#offsetMs = ownMs - nowMs;
    if (nowMs >= this.#steppedAtMs + DOUBT_MS) return true;
    if (Math.abs(majorityClock.notPassedMs() - ownMs) <= CLOCK_TOLERANCE_MS) return true;
    if (this.#round === null || nowMs >= this.#round.answeredAtMs + ANSWER_LIFE_MS) {
      this.#round = this.#askVoters();
    }
    return this.#round.answeredAtMs <= nowMs;
  }

  #askVoters(): Round {
    const { clock, nodeId, readWallClock } = this.#node;
    const configuration = this.#node.configuration();
    const round = { answeredAtMs: Infinity };
    const answered = new Set([nodeId]);
    const voters = new Set([...configuration.voters, ...configuration.votersOutgoing]);
    const ask = async (id: NodeId): Promise<void> => {
      if (await readWallClock(id)) answered.add(id);
      const hasMajority = quorumValue(configuration, (voter) => Number(answered.has(voter))) === 1;
      if (hasMajority) round.answeredAtMs = Math.min(round.answeredAtMs, clock.nowMs());
    };
    for (const id of voters.difference(answered)) void ask(id);
    return round;
  }
}
