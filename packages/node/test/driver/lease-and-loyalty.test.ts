import assert from "node:assert/strict";
import { test } from "node:test";
import { SimProcess } from "../../../sim/src/machine/sim-process.ts";
import { SimScheduler } from "../../../sim/src/machine/sim-scheduler.ts";
import { TickSource } from "../../src/driver/tick-source.ts";
import {
  appendEntries,
  preVote,
  ServerUnderTest,
} from "../harness/hand-driven/server-under-test.ts";
import { advance } from "./advance.ts";

const TICK_MS = 10;
/** The clock drift that a lease allows for: the leader's clock rate relative to a faster voter's. */
const DRIFT_MAX = 0.9;
/** When the event loop stalls, between two ticks. */
const STALL_FROM_MS = 104;

interface Timing {
  readonly heartbeatTicks: number;
  readonly electionTicks: number;
}

/** A voter with the daemon's ticks, which does not campaign itself. */
class Voter {
  readonly process: SimProcess;
  readonly #scheduler = new SimScheduler();
  readonly #server: ServerUnderTest;

  constructor({ heartbeatTicks, electionTicks }: Timing) {
    this.#server = new ServerUnderTest({
      currentTerm: 1,
      dice: [0, electionTicks - 1],
      config: { heartbeatTicks, electionTicks, leaseReads: true },
    });
    const { core } = this.#server;
    this.process = new SimProcess(this.#scheduler, 1, () => {});
    new TickSource({
      clock: this.process,
      intervalMs: TICK_MS,
      burstMaxTicks: heartbeatTicks,
      ticksUntilElection: () => core.view().electionTicksLeft,
      tick: () => core.tick(),
    }).start();
  }

  /** Whether it still refuses pre-votes to other candidates. */
  get isLoyal(): boolean {
    const { messages } = this.#server.step((core) => {
      core.receive("n3", preVote("n3", core.view().currentTerm + 1));
    });
    return !messages.some(({ message }) => message.type === "PreVoteReply" && message.voteGranted);
  }

  hear(): void {
    this.#server.step((core) => core.receive("n2", appendEntries({ term: 1 })));
  }

  runTo(ms: number): void {
    advance(this.#scheduler, ms * 1000 - this.#scheduler.nowUs);
  }
}

/**
 * How long a voter refuses other candidates after it reads a heartbeat at the end of an event loop
 * stall.
 */
function voteRefusalMs(timing: Timing, stallMs: number): number {
  const voter = new Voter(timing);
  voter.runTo(STALL_FROM_MS);
  voter.process.pause();
  const heardMs = STALL_FROM_MS + stallMs;
  voter.runTo(heardMs);
  voter.process.deliver(() => voter.hear());
  voter.process.resume();
  for (let ms = heardMs + 1; ; ms++) {
    voter.runTo(ms);
    if (!voter.isLoyal) return ms - heardMs;
  }
}

/** How long a leader of release 0.7 serves lease reads after it has sent a heartbeat round. */
function leaseMs({ heartbeatTicks, electionTicks }: Timing): number {
  return Math.ceil((electionTicks - heartbeatTicks - 1) * TICK_MS * DRIFT_MAX);
}

for (const [heartbeatTicks, electionTicks] of [
  [1, 3],
  [2, 6],
  [2, 12],
  [3, 9],
  [3, 18],
  [5, 15],
  [5, 30],
] as const) {
  const title = `heartbeat ${heartbeatTicks} ticks, election ${electionTicks}`;
  // Rules: 48
  test(`a released leader's lease expires before a follower may vote, even if the follower's process stalls: ${title} (Diss. §6.4.1)`, () => {
    const timing = { heartbeatTicks, electionTicks };
    const lastsMs = leaseMs(timing);
    for (let stallMs = 0; stallMs <= (heartbeatTicks + 2) * TICK_MS; stallMs++) {
      const loyalMs = voteRefusalMs(timing, stallMs);
      assert.ok(
        lastsMs <= Math.ceil(loyalMs * DRIFT_MAX),
        `a stall of ${stallMs} ms: the voter is loyal for ${loyalMs} ms, the lease lasts ${lastsMs}`,
      );
    }
  });
}
