import type { ChangeMembersRequest, NodeId } from "@quorate/wire";
import type { ProbeAnswer } from "../clients/member-probe.ts";
import type { MembersOutcome } from "../clients/membership.ts";
import type { RaftView } from "../raft/index.ts";
import { allMembers } from "../raft/index.ts";
import { addressIn } from "./member-watch.ts";

const POLL_INTERVAL_MS = 250;
/** Interval between checks of a member whose address was left as it is. */
const RECHECK_INTERVAL_MS = 10_000;
/** One lost packet or failed name lookup must not replace an address. */
const FAILED_PROBES_MIN = 2;

/** Where a running member says that it is reached. */
export interface Advertisement {
  readonly bootId: string;
  readonly advertiseAddress: string | null;
}

export interface AddressKeeperOptions {
  readonly nowMs: () => number;
  /** Of this node, or of a peer that has been admitted. Null: it is not connected. */
  readonly advertisementOf: (id: NodeId) => Advertisement | null;
  /** The address that this node was given for a member when it started, or null. */
  readonly toldOf: (id: NodeId) => string | null;
  readonly probe: (id: NodeId, address: string) => Promise<ProbeAnswer>;
  /** Validates and proposes a change, exactly as for an operator. */
  readonly change: (request: ChangeMembersRequest, done: (outcome: MembersOutcome) => void) => void;
}

/** A member whose advertised address is not the one in the configuration. */
interface Mismatch {
  readonly bootId: string;
  failedProbes: number;
  nextCheckMs: number;
}

/**
 * On a leader, writes the new address of a member that has moved into the configuration, where new
 * members, clients and the command find it (docs/decisions/0019-addresses-follow-members.md).
 */
export class AddressKeeper {
  readonly #options: AddressKeeperOptions;
  readonly #mismatches = new Map<NodeId, Mismatch>();
  #nextPollMs = 0;

  constructor(options: AddressKeeperOptions) {
    this.#options = options;
  }

  onStep(before: RaftView, view: RaftView): void {
    if (view.role !== "leader") {
      if (before.role === "leader") this.#mismatches.clear();
      return;
    }
    if (before.role === "leader" && before.configuration !== view.configuration) {
      this.#keepChosenAddresses(before, view);
    }
    const nowMs = this.#options.nowMs();
    if (nowMs < this.#nextPollMs) return;
    this.#nextPollMs = nowMs + POLL_INTERVAL_MS;
    for (const id of allMembers(view.configuration)) this.#poll(id, view, nowMs);
  }

  /** An operator may set an address ahead of a move. It stays until that member restarts. */
  #keepChosenAddresses(before: RaftView, view: RaftView): void {
    const members = allMembers(view.configuration);
    for (const id of allMembers(before.configuration)) {
      const isMember = members.includes(id);
      if (isMember && this.#addressOf(id, before) === this.#addressOf(id, view)) continue;
      const bootId = isMember ? this.#options.advertisementOf(id)?.bootId : undefined;
      if (bootId === undefined) this.#mismatches.delete(id);
      else this.#mismatches.set(id, { bootId, failedProbes: 0, nextCheckMs: Infinity });
    }
  }

  #poll(id: NodeId, view: RaftView, nowMs: number): void {
    const { bootId = "", advertiseAddress = null } = this.#options.advertisementOf(id) ?? {};
    if (advertiseAddress === null || advertiseAddress === this.#addressOf(id, view)) return;
    let mismatch = this.#mismatches.get(id);
    if (mismatch?.bootId !== bootId) {
      mismatch = { bootId, failedProbes: 0, nextCheckMs: nowMs };
      this.#mismatches.set(id, mismatch);
    }
    if (nowMs < mismatch.nextCheckMs) return;
    mismatch.nextCheckMs = Infinity;
    void this.#check(id, advertiseAddress, view, mismatch);
  }

  async #check(id: NodeId, address: string, view: RaftView, mismatch: Mismatch): Promise<void> {
    const { probe, change, nowMs } = this.#options;
    const current = this.#addressOf(id, view);
    // An address that works stays: it may be a name or a proxy that the operator prefers.
    const works = current !== null && (await probe(id, current)).kind === "answered";
    if (this.#mismatches.get(id) !== mismatch) return;
    mismatch.failedProbes = works ? 0 : mismatch.failedProbes + 1;
    if (mismatch.failedProbes < FAILED_PROBES_MIN) {
      mismatch.nextCheckMs = nowMs() + (works ? RECHECK_INTERVAL_MS : POLL_INTERVAL_MS);
      return;
    }
    const request: ChangeMembersRequest = {
      type: "ChangeMembers",
      requestId: 0,
      change: { kind: "updateAddress", id, address },
      expectedConfigurationIndex: view.configurationIndex,
      force: false,
      dryRun: false,
    };
    change(request, (outcome) => {
      const isUnusable =
        outcome.kind === "refused" && ["invalid", "quorumAtRisk"].includes(outcome.code);
      mismatch.nextCheckMs = nowMs() + (isUnusable ? RECHECK_INTERVAL_MS : POLL_INTERVAL_MS);
    });
  }

  #addressOf(id: NodeId, { configuration }: RaftView): string | null {
    return addressIn(configuration, id) ?? this.#options.toldOf(id);
  }
}
