import type { ChangeMembersRequest, NodeId, Hello } from "@quorate/wire";
import type { RaftView } from "../raft/index.ts";
import { allMembers } from "../raft/index.ts";
import type { MemberProbe } from "./member-probe.ts";
import type { Membership } from "./membership.ts";
import type { Replica } from "./replica.ts";
import type { Roster } from "./roster.ts";

const POLL_INTERVAL_MS = 250;
/** How long to wait before probing a member again, after a check that did not update its address. */
const RECHECK_INTERVAL_MS = 10_000;
/**
 * The configured address must keep failing for this long before it is replaced. A probe can fail
 * instantly, as on a failed name lookup, so one failure is not enough.
 */
const MIN_FAILURE_DURATION_MS = 1000;

interface Dependencies extends Replica {
  readonly roster: Roster;
  readonly probe: MemberProbe;
  readonly membership: Membership;
}

/** A member whose advertised address is not the one in the configuration. */
interface AddressMismatch {
  /** Identifies the run of the member's process. It changes at every restart. */
  readonly bootId: string;
  /**
   * When probes began to fail at the configured address while succeeding at the advertised address.
   * Null if that has not been observed.
   */
  failingSinceMs: number | null;
  nextCheckMs: number;
  /**
   * Whether probes have confirmed the move, but the update was refused because of a concurrent
   * membership change. The retry then skips the probes.
   */
  isMoveConfirmed?: boolean;
}

/**
 * Runs on the leader, and updates the configuration when a member has moved to a new address. New
 * members, clients and the CLI look up addresses in the configuration
 * (docs/internals/decisions/0019-addresses-follow-members.md).
 */
export class AddressUpdater {
  readonly #node: Dependencies;
  readonly #mismatches = new Map<NodeId, AddressMismatch>();
  #nextPollMs = 0;
  #configurationIndex = 0;

  constructor(node: Dependencies) {
    this.#node = node;
  }

  onStep(before: RaftView, view: RaftView): void {
    if (view.role !== "leader") {
      if (before.role === "leader") this.#mismatches.clear();
      return;
    }
    if (before.role === "leader" && before.configuration !== view.configuration) {
      this.#keepOperatorAddresses(before, view);
    }
    this.#configurationIndex = view.configurationIndex;
    const nowMs = this.#node.clock.nowMs();
    if (nowMs < this.#nextPollMs) return;
    this.#nextPollMs = nowMs + POLL_INTERVAL_MS;
    for (const id of allMembers(view.configuration)) this.#checkMemberIfDue(id, view, nowMs);
  }

  /**
   * Keeps this class from undoing an operator's address change. The operator may set the new
   * address before the member moves, while the member still advertises the old one. So that member
   * is not checked again until it restarts.
   */
  #keepOperatorAddresses(before: RaftView, view: RaftView): void {
    const { roster } = this.#node;
    const members = allMembers(view.configuration);
    for (const id of allMembers(before.configuration)) {
      const isMember = members.includes(id);
      if (isMember && roster.addressOf(id, before) === roster.addressOf(id, view)) continue;
      const bootId = isMember ? this.#advertisementOf(id)?.bootId : undefined;
      if (bootId === undefined) this.#mismatches.delete(id);
      else this.#mismatches.set(id, { bootId, failingSinceMs: null, nextCheckMs: Infinity });
    }
  }

  #checkMemberIfDue(id: NodeId, view: RaftView, nowMs: number): void {
    const { bootId = "", advertiseAddress = null } = this.#advertisementOf(id) ?? {};
    const configuredAddress = this.#node.roster.addressOf(id, view);
    if (advertiseAddress === null || advertiseAddress === configuredAddress) return;
    let mismatch = this.#mismatches.get(id);
    if (mismatch?.bootId !== bootId) {
      mismatch = { bootId, failingSinceMs: null, nextCheckMs: nowMs };
      this.#mismatches.set(id, mismatch);
    }
    if (nowMs < mismatch.nextCheckMs) return;
    mismatch.nextCheckMs = Infinity;
    if (mismatch.isMoveConfirmed === true) {
      this.#proposeAddressUpdate(id, advertiseAddress, mismatch);
    } else void this.#probeAndUpdateIfMoved(id, advertiseAddress, view, mismatch);
  }

  async #probeAndUpdateIfMoved(
    id: NodeId,
    address: string,
    view: RaftView,
    mismatch: AddressMismatch,
  ): Promise<void> {
    const { clock } = this.#node;
    const startMs = clock.nowMs();
    const hasMoved = await this.#respondsOnlyAt(id, address, this.#node.roster.addressOf(id, view));
    if (this.#mismatches.get(id) !== mismatch) return;
    if (!hasMoved) {
      mismatch.failingSinceMs = null;
      mismatch.nextCheckMs = clock.nowMs() + RECHECK_INTERVAL_MS;
      return;
    }
    mismatch.failingSinceMs ??= startMs;
    const nowMs = clock.nowMs();
    if (nowMs - mismatch.failingSinceMs < MIN_FAILURE_DURATION_MS) mismatch.nextCheckMs = nowMs;
    else this.#proposeAddressUpdate(id, address, mismatch);
  }

  /**
   * Whether the member responds at its advertised address but not at its configured one. A
   * configured address that works is kept: it may be a name or a proxy that the operator prefers.
   * Both addresses are probed at the same time, so that a member that pauses does not look as if it
   * had moved.
   */
  async #respondsOnlyAt(
    id: NodeId,
    advertised: string,
    configuredAddress: string | null,
  ): Promise<boolean> {
    const { probe, transport } = this.#node;
    if (configuredAddress !== null && transport.contact(id).address === configuredAddress) {
      return false;
    }
    const respondsAt = async (address: string | null): Promise<boolean> =>
      address !== null && (await probe.probe(id, address)).kind === "answered";
    const [respondsAtAdvertised, respondsAtConfigured] = await Promise.all([
      respondsAt(advertised),
      respondsAt(configuredAddress),
    ]);
    return respondsAtAdvertised && !respondsAtConfigured;
  }

  #proposeAddressUpdate(id: NodeId, address: string, mismatch: AddressMismatch): void {
    const { membership, clock } = this.#node;
    const request: ChangeMembersRequest = {
      type: "ChangeMembers",
      requestId: 0,
      change: { kind: "updateAddress", id, address },
      expectedConfigurationIndex: this.#configurationIndex,
      force: false,
      dryRun: false,
    };
    membership.change(request, (outcome) => {
      const code = outcome.kind === "refused" ? outcome.code : null;
      mismatch.isMoveConfirmed = code === "conflict" || code === "changeInProgress";
      const shouldDelayRetry = code === "invalid" || code === "quorumAtRisk";
      mismatch.nextCheckMs = clock.nowMs() + (shouldDelayRetry ? RECHECK_INTERVAL_MS : 0);
    });
  }

  /**
   * The address that member `id` advertises, and its boot id, which changes at every restart. A
   * peer sends both in its handshake message (`Hello`) when it connects to this node. Null if the
   * peer is not connected.
   */
  #advertisementOf(id: NodeId): Pick<Hello, "bootId" | "advertiseAddress"> | null {
    const { identity, transport } = this.#node;
    if (id !== identity.nodeId) return transport.callOf(id);
    return { bootId: identity.bootId, advertiseAddress: identity.address };
  }
}
