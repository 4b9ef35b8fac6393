import type { Principal, SessionOperation, Term } from "@quorate/wire";
import { ENTRY_DATA_MAX_BYTES, markLasting } from "@quorate/wire";
import type { ProposalOutcome } from "../../driver/driver-outcomes.ts";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import { encodeCommand } from "../../kv/commands/command-codec.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import type { ClusterClock } from "./cluster-clock.ts";
import type { Refusal } from "../refusal.ts";

type Command = Parameters<typeof encodeCommand>[0];

/** The only path by which store commands enter the log. */
export class Proposer {
  /**
   * Called on a leader before each command is proposed. The hook may propose another command that
   * must come first.
   */
  beforeCommand: (term: Term) => void = () => undefined;
  readonly #driver: Pick<RaftDriver<KvResult>, "propose" | "live">;
  readonly #clusterClock: ClusterClock;
  readonly #wallMs: () => number;

  constructor(
    driver: Pick<RaftDriver<KvResult>, "propose" | "live">,
    clusterClock: ClusterClock,
    wallMs: () => number,
  ) {
    this.#wallMs = wallMs;
    this.#driver = driver;
    this.#clusterClock = clusterClock;
  }

  /**
   * Adds a timestamp from the cluster clock to the command, encodes the command and proposes it. If
   * the command is too large for a log entry, returns a refusal and never calls `done`. Only a
   * transaction or an application's command can be that large.
   */
  propose(
    command: Command,
    session: SessionOperation | null,
    done: (outcome: ProposalOutcome<KvResult>) => void,
    principal: Principal | null = null,
  ): Refusal | null {
    const { role, currentTerm } = this.#driver.live;
    if (role === "leader") this.beforeCommand(currentTerm);
    const clusterTimeMs = this.#clusterClock.stamp(currentTerm);
    const data = encodeCommand(command, {
      clusterTimeMs,
      session,
      principal,
      proposedAtMs: this.#wallMs(),
      allowsCompactCasEncoding: true,
    });
    if (data.length > ENTRY_DATA_MAX_BYTES) {
      const message = `an encoded request has at most ${ENTRY_DATA_MAX_BYTES} bytes, not ${data.length}`;
      return { code: "tooLarge", message };
    }
    this.#driver.propose(markLasting(data), done);
    return null;
  }
}
