import type { Configuration, JoinReply, JoinRequest, MembersChange, NodeId } from "@quorate/wire";
import { isProvisional, nameOfMember, TEXT_MAX_UNITS, pacedMs } from "@quorate/wire";
import type { RaftView } from "../raft/index.ts";
import { allMembers } from "../raft/index.ts";
import type { MemberProbe } from "./member-probe.ts";
import type { Membership } from "./membership.ts";
import { checkPromotionRisk } from "./provisional-members.ts";
import type { Replica } from "./replica.ts";
import { addressIn } from "./roster.ts";

/** How often the leader looks for leftover learners to remove. */
const SWEEP_INTERVAL_MS = 1000;

interface Dependencies extends Replica {
  readonly probe: MemberProbe;
  readonly membership: Membership;
}

type JoinStatus = Omit<JoinReply, "type" | "requestId">;

/**
 * Why a join cannot proceed. A plain string is a temporary reason, which should go away by itself.
 * `forOperator` is a reason that needs an operator to act.
 */
type Blocker = string | { readonly forOperator: string };

/** A change to propose, the reason why the join is blocked, or null if there is nothing to do. */
type JoinStep = MembersChange | Blocker | null;

/**
 * Handles Join requests on the leader. A node that joins automatically forms its id from its name
 * and six hexadecimal digits (the join suffix), such as `n1.3fa9c2`. If a member with the same name
 * has stopped responding, the new node replaces that member.
 *
 * The node repeats its request, and each request advances the join by one ordinary membership
 * change. That change is chosen from the current configuration alone, so a new leader can continue
 * the join. In the configuration, `staging` lists the learners that will be promoted once they
 * catch up, and `retired` lists the removed members.
 */
export class JoinHandler {
  readonly #node: Dependencies;
  /**
   * When this leader began to contact each member. A member counts as unresponsive only from this
   * time on.
   */
  #monitoredSinceMs = new Map<NodeId, number>();
  #nextSweepMs = 0;

  constructor(node: Dependencies) {
    this.#node = node;
  }

  /** Called with the Raft core's state before and after it has processed input. */
  onStep(before: RaftView, after: RaftView): void {
    if (after.role !== "leader") return;
    const isNewLeader = before.role !== "leader";
    if (isNewLeader || before.configuration !== after.configuration) {
      const nowMs = this.#node.clock.nowMs();
      const previousSinceMs = isNewLeader ? null : this.#monitoredSinceMs;
      const members = allMembers(after.configuration);
      this.#monitoredSinceMs = new Map(
        members.map((id) => [id, previousSinceMs?.get(id) ?? nowMs]),
      );
    }
    if (after.configuration.learners.length > 0) this.#sweepAbandonedLearnersIfDue();
  }

  #sweepAbandonedLearnersIfDue(): void {
    const { config, clock } = this.#node;
    if (config.autoReplaceMs === 0 || clock.nowMs() < this.#nextSweepMs) return;
    this.#nextSweepMs = clock.nowMs() + SWEEP_INTERVAL_MS;
    clock.soon(() => this.#removeAbandonedLearner());
  }

  /**
   * Removes a learner that was added to replace a member, but is no longer needed. This happens if
   * a node starts before its data volume is mounted. The node finds no data, and joins as a new
   * learner. When it later starts with its volume, it is the original member again, and the learner
   * is left over.
   */
  #removeAbandonedLearner(): void {
    const { configuration } = this.#node.driver.view();
    // `learner` was added to replace `member`. The learner is redundant if `member` responds again,
    // and either both have the same address or no operator has confirmed the replacement
    // (`isProvisional`).
    const makesRedundant = (member: NodeId, learner: NodeId): boolean =>
      this.#hasRecentContact(member) &&
      (isProvisional(learner, configuration) ||
        addressIn(configuration, member) === addressIn(configuration, learner));
    const id = configuration.learners.find(
      (learner) =>
        nameOfMember(learner) !== learner &&
        this.#isUnresponsive(learner) &&
        membersWithSameName(learner, configuration).some((member) =>
          makesRedundant(member, learner),
        ),
    );
    if (id !== undefined) void this.#propose({ kind: "remove", id });
  }

  /**
   * Advances the join by at most one membership change, and reports the join's status. The promise
   * never rejects.
   */
  async join(request: JoinRequest): Promise<JoinReply> {
    const { probe, driver } = this.#node;
    const { id, address, requestId } = request;
    let step = this.#nextStep(request);
    if (isChange(step) && !allMembers(driver.view().configuration).includes(id)) {
      const answer = await probe.probe(id, address);
      step =
        answer.kind === "answered"
          ? this.#nextStep(request)
          : `the leader does not find it at its advertised address: ${address} ${answer.reason}`;
    }
    const blocker = isChange(step) ? await this.#propose(step) : step;
    const status = this.#joinStatus(request, blockerMessage(blocker) ?? "");
    const needsOperator = blocker !== null && typeof blocker !== "string";
    return { type: "JoinReply", requestId, ...status, needsOperator };
  }

  #nextStep(request: JoinRequest): JoinStep {
    const { id, address, staysLearner } = request;
    const { role, configuration } = this.#node.driver.view();
    const { voters, learners, staging, retired } = configuration;
    if (role !== "leader") return `${this.#node.identity.nodeId} is not the leader`;
    if (nameOfMember(id) === id) return `${id} lacks the suffix of a node that joins by itself`;
    if (retired.includes(id)) return `${id} was removed; to join again, empty its data directory`;
    if (voters.includes(id)) return null;
    const sameNameIds = membersWithSameName(id, configuration);
    if (sameNameIds.length > 0) return this.#replacementStep(request, sameNameIds);
    if (!learners.includes(id)) {
      const add = { kind: "add", id, address, asLearner: false } as const;
      return this.#checkAutoPromotion(id, `add ${id} ${address}`) ?? add;
    }
    if (staysLearner || staging.includes(id)) return null;
    return this.#checkAutoPromotion(id, `promote ${id}`) ?? { kind: "promote", id };
  }

  /**
   * Returns why `id` may not become a voter automatically, or null if it may. A node that joined
   * only because its data volume was not mounted disappears once the volume is mounted again, so
   * the quorum must not depend on such a node. `operatorCommand` is the `quorate member` subcommand
   * that the message suggests to the operator.
   */
  #checkAutoPromotion(id: NodeId, operatorCommand: string): Blocker | null {
    const risk = checkPromotionRisk(id, this.#node.driver.view().configuration, (memberId) =>
      this.#isUnresponsive(memberId),
    );
    if (risk === null) return null;
    return {
      forOperator:
        `an operator must confirm it, because a volume that returns could cost the quorum (${risk}). ` +
        `If the volume of ${nameOfMember(id)} is not mounted, mount it. If it is lost: quorate member ${operatorCommand}`,
    };
  }

  #replacementStep(
    { id: withId, address, mayReplace }: JoinRequest,
    sameNameIds: NodeId[],
  ): JoinStep {
    const { config, membership, driver } = this.#node;
    const [id = "", ...otherSameNameIds] = sameNameIds;
    if (membership.isReplacingWith(withId)) return null;
    if (!mayReplace || config.autoReplaceMs === 0) {
      return {
        forOperator: `automatic replacement is off; if ${id} has lost its data: quorate member replace ${id} ${withId} ${address}`,
      };
    }
    const responsiveId = sameNameIds.find((memberId) => !this.#isUnresponsive(memberId));
    if (responsiveId !== undefined) return this.#describeReplacementWait(responsiveId);
    // If the node's disk was wiped again while it was replacing the old member, the learner from
    // that earlier attempt is still in the configuration. Remove it first.
    const leftoverLearnerId = otherSameNameIds.find((memberId) =>
      driver.view().configuration.learners.includes(memberId),
    );
    if (leftoverLearnerId !== undefined) return { kind: "remove", id: leftoverLearnerId };
    const replace = { kind: "replace", id, withId, address } as const;
    return this.#checkReplacement(replace) ?? replace;
  }

  /**
   * Returns why the replacement must not proceed, or null. Runs again just before the old member is
   * removed.
   */
  #checkReplacement(change: Extract<MembersChange, { kind: "replace" }>): Blocker | null {
    const { id, withId, address } = change;
    if (!this.#isUnresponsive(change.id)) return `${id} is responding again`;
    if (!this.#node.driver.view().configuration.voters.includes(id)) return null;
    return this.#checkAutoPromotion(withId, `replace ${id} ${withId} ${address}`);
  }

  #unresponsiveForMs(id: NodeId): number {
    const { identity, clock, transport } = this.#node;
    const monitoredMs = clock.nowMs() - (this.#monitoredSinceMs.get(id) ?? clock.nowMs());
    return id === identity.nodeId
      ? 0
      : Math.min(monitoredMs, transport.contact(id).lastContactMs ?? Infinity);
  }

  #isUnresponsive(id: NodeId): boolean {
    return this.#unresponsiveForMs(id) >= this.#node.config.autoReplaceMs;
  }

  /** Stricter than `!#isUnresponsive`: requires a recent message from the member. */
  #hasRecentContact(id: NodeId): boolean {
    const { identity, transport } = this.#node;
    const agoMs = transport.contact(id).lastContactMs;
    const maxContactAgeMs = pacedMs(SWEEP_INTERVAL_MS, this.#node.config.slow);
    return (
      id === identity.nodeId ||
      (agoMs !== null && agoMs < maxContactAgeMs && !this.#isUnresponsive(id))
    );
  }

  #describeReplacementWait(id: NodeId): string {
    const limitSeconds = Math.ceil(this.#node.config.autoReplaceMs / 1000);
    const silentSeconds = Math.floor(this.#unresponsiveForMs(id) / 1000);
    return (
      `it replaces the member ${id} once that has been silent for ${limitSeconds} s (so far ${silentSeconds} s). ` +
      `If ${id} is running, give this node another name`
    );
  }

  /**
   * Proposes a membership change. Resolves with null on success, or with the reason why the change
   * failed.
   */
  #propose(change: MembersChange): Promise<Blocker | null> {
    const { membership, driver } = this.#node;
    // Make the change conditional on the current configuration, so that if two nodes with the same
    // name ask at once, only the first is added.
    const expectedConfigurationIndex = driver.view().configurationIndex;
    const request = {
      requestId: 0,
      change,
      expectedConfigurationIndex,
      force: false,
      dryRun: false,
    };
    return new Promise((resolve) => {
      membership.change(
        { type: "ChangeMembers", ...request },
        (outcome) => {
          if (outcome.kind === "done") resolve(null);
          else if (outcome.code === "invalid") {
            resolve({ forOperator: outcome.message ?? outcome.code });
          } else resolve(outcome.message ?? outcome.code);
        },
        () => (change.kind === "replace" ? blockerMessage(this.#checkReplacement(change)) : null),
      );
    });
  }

  /**
   * The status to report to the joining node. It is `waiting` while the configuration is
   * uncommitted, because the node creates its data directory based on this reply.
   */
  #joinStatus({ id, staysLearner }: JoinRequest, blocker: string): JoinStatus {
    const { configuration, configurationIndex, commitIndex } = this.#node.driver.view();
    const { voters, learners, retired } = configuration;
    const [predecessor] = membersWithSameName(id, configuration);
    const status = (state: JoinStatus["state"], text = blocker): JoinStatus => ({
      state,
      staysLearner: predecessor !== undefined && isPermanentLearner(predecessor, configuration),
      obstacle: text.slice(0, TEXT_MAX_UNITS),
    });
    const waitReason = blocker === "" ? "a membership change is in progress" : blocker;
    if (configurationIndex > commitIndex) return status("waiting", waitReason);
    if (retired.includes(id)) return status("retired");
    if (voters.includes(id)) return status("done", "");
    if (!learners.includes(id)) return status("waiting", waitReason);
    return status(staysLearner && predecessor === undefined ? "done" : "admitted");
  }
}

function isChange(step: JoinStep): step is MembersChange {
  return step !== null && typeof step !== "string" && "kind" in step;
}

function blockerMessage(blocker: Blocker | null): string | null {
  return blocker === null || typeof blocker === "string" ? blocker : blocker.forOperator;
}

/**
 * The other members whose name, ignoring any join suffix, is that of `id`. Voters come first.
 * Within each group, the member without a suffix comes first.
 */
function membersWithSameName(id: NodeId, { voters, learners }: Configuration): NodeId[] {
  const name = nameOfMember(id);
  return [...voters, ...learners].filter(
    (member) => member !== id && (member === name || nameOfMember(member) === name),
  );
}

/**
 * Whether `id` is a permanent learner: one that is never meant to vote. Only an operator adds such
 * a learner, so it has a plain id such as `n4`. A learner with a join suffix, such as `n4.3fa9c2`,
 * is permanent only if it has replaced `n4`. Otherwise it has just not finished joining.
 */
function isPermanentLearner(id: NodeId, { learners, staging, retired }: Configuration): boolean {
  const name = nameOfMember(id);
  return learners.includes(id) && !staging.includes(id) && (id === name || retired.includes(name));
}
