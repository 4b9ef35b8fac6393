import type {
  ChangeMembersRequest,
  Configuration,
  LogIndex,
  NodeId,
  RequestErrorCode,
} from "@quorate/wire";
import { isProvisional } from "@quorate/wire";
import type { RaftView } from "../raft/index.ts";
import type { ChangeOutcome } from "../driver/driver-outcomes.ts";
import type { LagMonitor } from "../reports/lag-monitor.ts";
import type { AddressCheckResult } from "./address-check.ts";
import { checkAddress } from "./address-check.ts";
import type { Addresses, MemberChangePlan, Replacement } from "./member-plan.ts";
import { planChange, planReplace } from "./member-plan.ts";
import type { ProbeResult, MemberProbe } from "./member-probe.ts";
import { probeWithOrigin } from "./origin-check.ts";
import { withConfirmed, checkShrinkRisk } from "./provisional-members.ts";
import { describeQuorum } from "./quorum-arithmetic.ts";
import type { Replica } from "./replica.ts";
import type { Roster } from "./roster.ts";

/** The outcome of a membership change request. */
export type MembersOutcome =
  | { readonly kind: "done"; readonly configurationIndex: LogIndex; readonly steps: string[] }
  | {
      readonly kind: "refused";
      readonly code: RequestErrorCode;
      readonly outcome: "notApplied" | "unknown";
      readonly leaderId: NodeId | null;
      /** Null means the default message for `code`. */
      readonly message: string | null;
    };

interface AutomaticChangeOptions {
  /**
   * Set only for an automatic change; null for an operator's request. The function returns why the
   * change must stop, or null if the change may proceed.
   */
  readonly getAbortReason: (() => string | null) | null;
}

interface Dependencies extends Replica {
  readonly roster: Roster;
  readonly probe: MemberProbe;
  readonly lag: LagMonitor;
}

/**
 * Turns membership change requests into Raft configuration changes, one step at a time (Raft §6;
 * Ongaro's dissertation, chapter 4).
 *
 * Replacing a member takes two steps. First the new member catches up as a learner. Then it
 * replaces the old member in a single joint consensus change, so the quorum never grows. The
 * pending second step is kept only in this leader's memory. After a leader change, the request must
 * be repeated, and the new leader then continues from the current configuration.
 */
export class Membership {
  readonly #node: Dependencies;
  #pendingReplacement: (Replacement & AutomaticChangeOptions) | null = null;
  #isSecondStepRunning = false;

  constructor(node: Dependencies) {
    this.#node = node;
  }

  /**
   * Changes the membership, and calls `done` once, now or later. A member that replaces another
   * automatically is "provisional" until an operator confirms it. The reason is that such a
   * replacement can be an accident, as when a host boots without its data volume.
   * @param getAbortReason Pass it only for a change that the cluster makes automatically. It is
   * called before a replacement's second step. If it returns a reason, the replacement is
   * abandoned.
   */
  change(
    changeRequest: ChangeMembersRequest,
    done: (outcome: MembersOutcome) => void,
    getAbortReason: AutomaticChangeOptions["getAbortReason"] = null,
  ): void {
    const request = { ...changeRequest, getAbortReason };
    const plan = this.#plan(request);
    if (!isPlan(plan)) {
      done(plan);
      return;
    }
    if (plan.newAddress === null) {
      this.#checkQuorumAndPropose(request, plan, done);
      return;
    }
    const { id, address } = plan.newAddress;
    void probeWithOrigin(this.#node, id, address).then((probeResult) =>
      this.#onProbeResult(request, id, probeResult, done),
    );
  }

  /** Whether a replacement is waiting for its new member `id` to catch up. */
  isReplacingWith(id: NodeId): boolean {
    return this.#pendingReplacement?.withId === id;
  }

  /** Call after each step of the core. Continues a replacement that this node began. */
  continueReplacement(view: RaftView): void {
    if (this.#pendingReplacement === null || this.#isSecondStepRunning) return;
    const { withId } = this.#pendingReplacement;
    if (view.role !== "leader") {
      this.#endReplacement(describeLeaderChange(view.leaderId));
      return;
    }
    if (isReplacementComplete(view.configuration, this.#pendingReplacement)) {
      // The same request was sent again, and that second call completed the replacement. Report
      // success only once the new configuration is committed, because until then it can be lost.
      if (view.configurationIndex <= view.commitIndex) this.#endReplacement(null);
      return;
    }
    const peer = view.peers.find(({ id }) => id === withId);
    // A learner that was removed meanwhile never catches up, so let the second step report the
    // failure.
    const isMember = membersOf(view.configuration).includes(withId);
    const isBehind = peer?.recentlyActive !== true || peer.matchIndex < view.commitIndex;
    if (isMember && isBehind) return;
    this.#isSecondStepRunning = true;
    this.#node.clock.soon(() => this.#runSecondStep());
  }

  /**
   * Continues a change after probing the member's new address. It plans again, because the
   * membership or the leader may have changed during the probe.
   */
  #onProbeResult(
    request: ChangeMembersRequest & AutomaticChangeOptions,
    id: NodeId,
    probeResult: ProbeResult,
    done: (outcome: MembersOutcome) => void,
  ): void {
    const plan = this.#plan(request);
    if (!isPlan(plan)) {
      done(plan);
      return;
    }
    const hasOrigin = this.#node.driver.view().configuration.origin !== undefined;
    const { identity, directory } = this.#node;
    const ownIdentity = { ...identity, bootNumber: directory.identity.bootNumber };
    const recordedIdentity = id === identity.nodeId ? ownIdentity : directory.peerIdentity(id);
    const facts = {
      probeResult,
      knownIdentity: recordedIdentity,
      force: request.force,
      hasOrigin,
    };
    const check = plan.newAddress === null ? NO_NEW_ADDRESS : checkAddress(plan.newAddress, facts);
    if (check.kind === "refused") done(refused(check.code, check.message));
    else {
      this.#checkQuorumAndPropose(
        request,
        { ...plan, stepDescriptions: [...plan.stepDescriptions, ...check.steps] },
        done,
      );
    }
  }

  #beginReplacement(
    replacement: Replacement | null,
    getAbortReason: AutomaticChangeOptions["getAbortReason"],
  ): void {
    if (replacement === null) return;
    const { id, withId } = this.#pendingReplacement ?? replacement;
    const supersedesPending = id !== replacement.id || withId !== replacement.withId;
    if (supersedesPending) {
      this.#endReplacement(
        `${replacement.id} is being replaced with ${replacement.withId} instead`,
      );
    }
    this.#pendingReplacement = { ...replacement, getAbortReason };
  }

  /** Ends the pending replacement. `failure` is null on success. */
  #endReplacement(failure: string | null): void {
    const pending = this.#pendingReplacement;
    this.#pendingReplacement = null;
    if (pending === null) return;
    const { id, withId } = pending;
    const pair = `${id} with ${withId}`;
    this.#node.telemetry.emit({
      kind: "membersChanged",
      severity: failure === null ? "good" : "warning",
      text: failure === null ? `replaced ${pair}` : `gave up replacing ${pair}: ${failure}`,
      details: { id, withId },
    });
  }

  #runSecondStep(): void {
    const pending = this.#pendingReplacement;
    const view = this.#node.driver.view();
    if (pending === null || view.role !== "leader") {
      this.#isSecondStepRunning = false;
      this.#endReplacement(describeLeaderChange(view.leaderId));
      return;
    }
    if (isReplacementComplete(view.configuration, pending)) {
      this.#isSecondStepRunning = false;
      return;
    }
    const plan =
      pending.getAbortReason?.() ??
      planReplace(view, pending, { knownAddresses: this.#knownAddresses(), hasCaughtUp: true });
    // A plan that starts over at the first step means that the new member was removed meanwhile.
    if (typeof plan === "string" || plan.pendingReplacement !== null) {
      this.#isSecondStepRunning = false;
      this.#endReplacement(
        typeof plan === "string" ? plan : `${pending.withId} is no longer a member`,
      );
      return;
    }
    const { force } = pending;
    this.#node.driver.changeMembers(plan.target, { expectedIndex: null, force }, (outcome) => {
      this.#isSecondStepRunning = false;
      if (this.#pendingReplacement !== pending) return;
      const shouldRetryLater =
        outcome.kind === "refused" && ["changeInProgress", "notReady"].includes(outcome.code);
      if (shouldRetryLater) return;
      const failure =
        outcome.kind === "applied"
          ? null
          : outcome.kind === "refused"
            ? outcome.reason
            : describeLeaderChange(outcome.leaderId);
      this.#endReplacement(failure);
    });
  }

  #plan(request: ChangeMembersRequest & AutomaticChangeOptions): MemberChangePlan | MembersOutcome {
    const view = this.#node.driver.view();
    const { change, expectedConfigurationIndex, force } = request;
    const refusal = checkCanChange(view, expectedConfigurationIndex);
    if (refusal !== null) return refusal;
    const plan = planChange(view, change, { knownAddresses: this.#knownAddresses(), force });
    if (typeof plan === "string") return refused("invalid", plan);
    const risk = force ? null : checkShrinkRisk(plan.finalVoters, view.configuration);
    if (risk !== null) return refused("quorumAtRisk", risk);
    if (change.kind === "remove" || change.kind === "updateAddress") return plan;
    const id = change.kind === "replace" ? change.withId : change.id;
    // Mark the member as confirmed, so that it does not count as provisional. An automatic change
    // skips this for a member that is already provisional, because only an operator may confirm
    // that member.
    //
    // Even a member that replaces nobody must be confirmed. An id such as `n1.3fa2c9` consists of a
    // name and a suffix. An unconfirmed member counts as provisional if any other current or former
    // member has the same name. So an unconfirmed `n1.3fa2c9` would become provisional as soon as
    // its own replacement, `n1.77b0e4`, joined.
    const isAutomatic = request.getAbortReason !== null;
    if (isAutomatic && isProvisional(id, view.configuration)) return plan;
    return { ...plan, target: { ...plan.target, ...withConfirmed(id, view.configuration) } };
  }

  /**
   * Checks that the change keeps a quorum, and proposes it unless it is a dry run. The Raft core
   * then applies stricter checks, so a change can fail although its dry run passed.
   */
  #checkQuorumAndPropose(
    {
      dryRun,
      force,
      expectedConfigurationIndex: expectedIndex,
      getAbortReason,
    }: ChangeMembersRequest & AutomaticChangeOptions,
    { target, finalVoters, stepDescriptions, pendingReplacement }: MemberChangePlan,
    done: (outcome: MembersOutcome) => void,
  ): void {
    const view = this.#node.driver.view();
    const { identity, lag } = this.#node;
    const quorumImpact = describeQuorum(view, identity.nodeId, finalVoters, lag);
    const lines = [...stepDescriptions, ...quorumImpact.summaryLines];
    if (!force && quorumImpact.faultToleranceAfter < 0) {
      done(
        refused(
          "quorumAtRisk",
          `the cluster would lose its quorum: ${quorumImpact.votesAfterText}`,
        ),
      );
      return;
    }
    if (dryRun) {
      done({ kind: "done", configurationIndex: view.configurationIndex, steps: lines });
      return;
    }
    this.#node.driver.changeMembers(target, { expectedIndex, force }, (outcome) => {
      if (outcome.kind === "applied") this.#beginReplacement(pendingReplacement, getAbortReason);
      done(toMembersOutcome(outcome, lines));
    });
  }

  /** Every member's address: from the configuration, or else the one given at startup. */
  #knownAddresses(): Addresses {
    const { voters, learners, addresses } = this.#node.driver.view().configuration;
    const known = new Map<NodeId, string>();
    for (const id of [...voters, ...learners]) {
      const address = this.#node.roster.addressOf(id);
      if (address !== null) known.set(id, address);
    }
    for (const { id, address } of addresses) known.set(id, address);
    return known;
  }
}

function describeLeaderChange(leaderId: NodeId | null): string {
  return leaderId === null ? "this node lost leadership" : `leadership moved to ${leaderId}`;
}

/**
 * The result if there is no address left to check, because another request added the new member
 * during the probe.
 */
const NO_NEW_ADDRESS: AddressCheckResult = { kind: "fine", steps: [] };

function isPlan(plan: MemberChangePlan | MembersOutcome): plan is MemberChangePlan {
  return "target" in plan;
}

function isReplacementComplete(configuration: Configuration, { id, withId }: Replacement): boolean {
  return configuration.voters.includes(withId) && !membersOf(configuration).includes(id);
}

function membersOf({ voters, learners }: Configuration): NodeId[] {
  return [...voters, ...learners];
}

function checkCanChange(view: RaftView, expectedIndex: LogIndex | null): MembersOutcome | null {
  if (view.role !== "leader") {
    const { leaderId } = view;
    return { ...refused(leaderId === null ? "noLeader" : "notLeader", null), leaderId };
  }
  const { configuration, configurationIndex } = view;
  if (expectedIndex !== null && expectedIndex !== configurationIndex) {
    const found = `the current configuration is entry ${configurationIndex}`;
    return refused("conflict", `${found}, not ${expectedIndex}`);
  }
  return configuration.votersOutgoing.length === 0
    ? null
    : refused(
        "changeInProgress",
        `the membership change at entry ${configurationIndex} is in progress`,
      );
}

function toMembersOutcome(outcome: ChangeOutcome, steps: string[]): MembersOutcome {
  switch (outcome.kind) {
    case "applied":
      return { kind: "done", configurationIndex: outcome.index, steps };
    case "refused":
      return refused(outcome.code, outcome.reason);
    case "notApplied":
    case "unknown": {
      const { code, leaderId, kind } = outcome;
      return { kind: "refused", code, outcome: kind, leaderId, message: null };
    }
  }
}

function refused(
  code: RequestErrorCode,
  message: string | null,
): Extract<MembersOutcome, { kind: "refused" }> {
  return { kind: "refused", code, outcome: "notApplied", leaderId: null, message };
}
