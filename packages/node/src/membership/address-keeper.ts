import type { ChangeMembersRequest, NodeId } from "@quorate/wire";
import type { ProbeAnswer } from "./member-probe.ts";
import type { MembersOutcome } from "./membership.ts";
import type { RaftView } from "../raft/index.ts";
import { allMembers } from "../raft/index.ts";
import { addressIn } from "./member-monitor.ts";

const POLL_INTERVAL_MS = 250;
/** Interval between checks of a member whose address was left as it is. */
const RECHECK_INTERVAL_MS = 10_000;
/** A probe that fails at once, as on a failed name lookup, is repeated for this long. */
const FAILING_MIN_MS = 1000;

/** The address that a running member advertises. */
export interface Advertisement {
  readonly bootId: string;
  readonly advertiseAddress: string | null;
}

export interface AddressKeeperOptions {
  readonly nowMs: () => number;
  /** For this node or an admitted peer. Null if the peer is not connected. */
  readonly advertisementOf: (id: NodeId) => Advertisement | null;
  /** The address that this node was given for a member when it started, or null. */
  readonly startupAddressOf: (id: NodeId) => string | null;
  /** The address at which this node is connected to a peer, or null. */
  readonly connectedAt: (id: NodeId) => string | null;
  readonly probe: (id: NodeId, address: string) => Promise<ProbeAnswer>;
  /** Validates and proposes a change, exactly as for an operator. */
  readonly change: (request: ChangeMembersRequest, done: (outcome: MembersOutcome) => void) => void;
}

/** A member whose advertised address is not the one in the configuration. */
interface Mismatch {
  readonly bootId: string;
  /**
   * Since when the member has responded only at its advertised address. Null if that has not been
   * observed.
   */
  failingSinceMs: number | null;
  nextCheckMs: number;
  /** The update only has to wait for another change, so the probes need not be repeated. */
  isConfirmed?: boolean;
}

/**
 * On a leader, writes the new address of a member that has moved into the configuration, where new
 * members, clients and the CLI find it (docs/internals/decisions/0019-addresses-follow-members.md).
 */
export class AddressKeeper {
  readonly #options: AddressKeeperOptions;
  readonly #mismatches = new Map<NodeId, Mismatch>();
  #nextPollMs = 0;
  #configurationIndex = 0;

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
    this.#configurationIndex = view.configurationIndex;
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
      else this.#mismatches.set(id, { bootId, failingSinceMs: null, nextCheckMs: Infinity });
    }
  }

  #poll(id: NodeId, view: RaftView, nowMs: number): void {
    const { bootId = "", advertiseAddress = null } = this.#options.advertisementOf(id) ?? {};
    if (advertiseAddress === null || advertiseAddress === this.#addressOf(id, view)) return;
    let mismatch = this.#mismatches.get(id);
    if (mismatch?.bootId !== bootId) {
      mismatch = { bootId, failingSinceMs: null, nextCheckMs: nowMs };
      this.#mismatches.set(id, mismatch);
    }
    if (nowMs < mismatch.nextCheckMs) return;
    mismatch.nextCheckMs = Infinity;
    if (mismatch.isConfirmed === true) this.#propose(id, advertiseAddress, mismatch);
    else void this.#check(id, advertiseAddress, view, mismatch);
  }

  async #check(id: NodeId, address: string, view: RaftView, mismatch: Mismatch): Promise<void> {
    const { nowMs } = this.#options;
    const startMs = nowMs();
    const hasMoved = await this.#answersOnlyAt(id, address, this.#addressOf(id, view));
    if (this.#mismatches.get(id) !== mismatch) return;
    if (!hasMoved) {
      mismatch.failingSinceMs = null;
      mismatch.nextCheckMs = nowMs() + RECHECK_INTERVAL_MS;
      return;
    }
    mismatch.failingSinceMs ??= startMs;
    if (nowMs() - mismatch.failingSinceMs < FAILING_MIN_MS) mismatch.nextCheckMs = nowMs();
    else this.#propose(id, address, mismatch);
  }

  /**
   * An address that works stays: it may be a name or a proxy that the operator prefers. Both are probed at
   * the same time, so that a member that pauses does not look as if it had moved.
   */
  async #answersOnlyAt(id: NodeId, advertised: string, current: string | null): Promise<boolean> {
    const { probe, connectedAt } = this.#options;
    if (current !== null && connectedAt(id) === current) return false;
    const answers = async (address: string | null): Promise<boolean> =>
      address !== null && (await probe(id, address)).kind === "answered";
    const [atAdvertised, atCurrent] = await Promise.all([answers(advertised), answers(current)]);
    return atAdvertised && !atCurrent;
  }

  #propose(id: NodeId, address: string, mismatch: Mismatch): void {
    const { change, nowMs } = this.#options;
    const request: ChangeMembersRequest = {
      type: "ChangeMembers",
      requestId: 0,
      change: { kind: "updateAddress", id, address },
      expectedConfigurationIndex: this.#configurationIndex,
      force: false,
      dryRun: false,
    };
    change(request, (outcome) => {
      const code = outcome.kind === "refused" ? outcome.code : null;
      mismatch.isConfirmed = code === "conflict" || code === "changeInProgress";
      const isUnusable = code === "invalid" || code === "quorumAtRisk";
      mismatch.nextCheckMs = nowMs() + (isUnusable ? RECHECK_INTERVAL_MS : 0);
    });
  }

  #addressOf(id: NodeId, { configuration }: RaftView): string | null {
    return addressIn(configuration, id) ?? this.#options.startupAddressOf(id);
  }
}
