import type {
  ChangeMembersRequest,
  ClientReply,
  LinkFault,
  MoveLeaderRequest,
  SetFaultsRequest,
} from "@quorate/wire";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { Membership } from "../membership/membership.ts";
import type { Refusal } from "./refusal.ts";

interface AdminRequestsOptions {
  readonly driver: Pick<RaftDriver<unknown>, "transferLeadership" | "view">;
  readonly membership: Pick<Membership, "change">;
  /** Returns the reason for a refusal, or null. Itself null if fault injection is disabled. */
  readonly setFaults: ((rules: readonly LinkFault[], ttlMs: number) => string | null) | null;
  /** Returns a refusal if this node is the leader and its disk accepts no writes. */
  readonly refuseByDisk: () => Refusal | null;
}

type Done = (result: ClientReply | Refusal) => void;

/** Serves the requests that change the members, the leader or the links between them. */
export class AdminRequests {
  readonly #options: AdminRequestsOptions;

  constructor(options: AdminRequestsOptions) {
    this.#options = options;
  }

  setFaults({ requestId, rules, ttlMs }: SetFaultsRequest, done: Done): void {
    const { setFaults } = this.#options;
    if (setFaults === null) {
      done({ code: "faultsNotAllowed" });
      return;
    }
    const message = setFaults(rules, ttlMs);
    if (message !== null) done({ code: "invalid", message });
    else done({ type: "SetFaultsReply", requestId, rules, ttlMs: rules.length === 0 ? 0 : ttlMs });
  }

  changeMembers(request: ChangeMembersRequest, done: Done): void {
    const refusal = this.#options.refuseByDisk();
    if (refusal !== null) {
      done(refusal);
      return;
    }
    this.#options.membership.change(request, (outcome) => {
      if (outcome.kind === "done") {
        const { configurationIndex, steps } = outcome;
        const { requestId } = request;
        done({ type: "ChangeMembersReply", requestId, configurationIndex, steps });
        return;
      }
      const { message, ...rest } = outcome;
      done(message === null ? rest : { ...rest, message });
    });
  }

  moveLeader({ requestId, target }: MoveLeaderRequest, done: Done): void {
    // A synchronous refusal has had no effect, but a transfer that has begun may still succeed.
    let begun = false;
    this.#options.driver.transferLeadership(target, (outcome) => {
      if (outcome.kind === "moved") {
        const { leaderId, term } = outcome;
        done({ type: "MoveLeaderReply", requestId, leaderId, term });
        return;
      }
      const { code, leaderId, reason } = outcome;
      const refusal: Refusal = { code, leaderId, outcome: begun ? "unknown" : "notApplied" };
      if (code !== "transferFailed") done(refusal);
      else if (begun || this.#isEligible(target)) done({ ...refusal, message: reason });
      else done({ ...refusal, reason: "invalidTarget", message: reason });
    });
    begun = true;
  }

  #isEligible(target: MoveLeaderRequest["target"]): boolean {
    const { leaderId, configuration } = this.#options.driver.view();
    return target === null || (target !== leaderId && configuration.voters.includes(target));
  }
}
