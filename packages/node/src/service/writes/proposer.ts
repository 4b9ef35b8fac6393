import type { Principal, SessionOperation, Term } from "@quorate/wire";
import { ENTRY_DATA_MAX_BYTES, markLasting } from "@quorate/wire";
import type { ProposalOutcome } from "../../driver/driver-outcomes.ts";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import { encodeAnonymous, encodeCommand } from "../../kv/commands/command-codec.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import { hasFeature } from "../../kv/primitives/features.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { ClusterClock } from "./cluster-clock.ts";
import { LEGACY_ENTRY_MAX_BYTES, largeValueRefusal } from "./earlier-limits.ts";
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
  readonly #store: Pick<KvStateMachine, "level">;
  readonly #wallMs: () => number;

  constructor(
    driver: Pick<RaftDriver<KvResult>, "propose" | "live">,
    clusterClock: ClusterClock,
    store: Pick<KvStateMachine, "level">,
    wallMs: () => number,
  ) {
    this.#wallMs = wallMs;
    this.#driver = driver;
    this.#clusterClock = clusterClock;
    this.#store = store;
  }

  /**
   * Adds a timestamp from the cluster clock to the command, encodes the command and proposes it. If
   * the command is too large for a log entry, returns a refusal and never calls `done`. Only a
   * transaction or an application's command can be that large.
   *
   * The encoding depends on `store.level`. Each level adds named features, which `hasFeature`
   * checks. `principal` is the user who sent the command. It is encoded only from level 5 on,
   * because an older member would skip an entry that names a user.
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
    const encode = hasFeature(this.#store, "access") ? encodeCommand : encodeAnonymous;
    // An entry may include the wall-clock time only if the format version supports that (the
    // "stamps" feature). An upgrade command raises the version, so for that command, check the new
    // version. That is safe, because an upgrade is proposed only once every member supports the new
    // version.
    const includesWallTime = hasFeature(
      command.kind === "upgrade" ? command : this.#store,
      "stamps",
    );
    const data = includesWallTime
      ? encodeCommand(command, {
          clusterTimeMs,
          session,
          principal,
          proposedAtMs: this.#wallMs(),
          allowsCompactCasEncoding: hasFeature(this.#store, "guardedWrites"),
        })
      : encode(command, { clusterTimeMs, session, principal });
    if (data.length > ENTRY_DATA_MAX_BYTES) {
      const message = `an encoded request has at most ${ENTRY_DATA_MAX_BYTES} bytes, not ${data.length}`;
      return { code: "tooLarge", message };
    }
    const needsUpgrade =
      data.length > LEGACY_ENTRY_MAX_BYTES && !hasFeature(this.#store, "largeValues");
    if (needsUpgrade && role === "leader") {
      return largeValueRefusal("an encoded request", LEGACY_ENTRY_MAX_BYTES, data.length);
    }
    this.#driver.propose(markLasting(data), done);
    return null;
  }
}
