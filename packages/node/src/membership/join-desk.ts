import type { Configuration, JoinReply, JoinRequest, MembersChange, NodeId } from "@quorate/wire";
import { nameOfMember, TEXT_MAX_UNITS } from "@quorate/wire";
import type { RaftView } from "../raft/index.ts";
import { allMembers } from "../raft/index.ts";
import type { ProbeAnswer } from "./member-probe.ts";
import type { Membership } from "./membership.ts";

/** Long enough for a restart of the process or a short network fault. */
export const AUTO_REPLACE_DEFAULT_MS = 30_000;

export interface JoinDeskOptions {
  readonly nodeId: NodeId;
  /** How long a member must be silent before it is replaced. 0: never. */
  readonly autoReplaceMs: number;
  readonly nowMs: () => number;
  readonly view: () => RaftView;
  /** Milliseconds since this node last heard from a peer, or null if it never has. */
  readonly lastContactMs: (id: NodeId) => number | null;
  readonly probe: (id: NodeId, address: string) => Promise<ProbeAnswer>;
  readonly membership: Pick<Membership, "change" | "isReplacingWith">;
}

type Verdict = Omit<JoinReply, "type" | "requestId">;

/** A change to propose, an obstacle, or null if there is nothing to do. */
type Step = MembersChange | string | null;

/**
 * The leader's side of Join. Each request moves the node one ordinary membership change further,
 * chosen from the current configuration alone, so any leader can continue what another began.
 */
export class JoinDesk {
  readonly #options: JoinDeskOptions;
  /** Since when this leader has been calling each member. Earlier silence proves nothing. */
  #calledSinceMs = new Map<NodeId, number>();

  constructor(options: JoinDeskOptions) {
    this.#options = options;
  }

  onStep(before: RaftView, after: RaftView): void {
    if (after.role !== "leader") return;
    const isNewLeader = before.role !== "leader";
    if (!isNewLeader && before.configuration === after.configuration) return;
    const nowMs = this.#options.nowMs();
    const known = isNewLeader ? null : this.#calledSinceMs;
    const members = allMembers(after.configuration);
    this.#calledSinceMs = new Map(members.map((id) => [id, known?.get(id) ?? nowMs]));
  }

  /** Never rejects. */
  async join(request: JoinRequest): Promise<JoinReply> {
    const { probe, view } = this.#options;
    const { id, address, requestId } = request;
    let step = this.#nextStep(request);
    if (isChange(step) && !allMembers(view().configuration).includes(id)) {
      const answer = await probe(id, address);
      step =
        answer.kind === "answered"
          ? this.#nextStep(request)
          : `the leader does not find it at its advertised address: ${address} ${answer.reason}`;
    }
    const obstacle = isChange(step) ? await this.#propose(step) : step;
    return { type: "JoinReply", requestId, ...this.#verdict(request, obstacle ?? "") };
  }

  #nextStep(request: JoinRequest): Step {
    const { id, address, staysLearner } = request;
    const { role, configuration } = this.#options.view();
    const { voters, learners, staging, retired } = configuration;
    if (role !== "leader") return `${this.#options.nodeId} is not the leader`;
    if (nameOfMember(id) === id) return `${id} lacks the suffix of a node that joins by itself`;
    if (retired.includes(id)) return `${id} was removed; to join again, empty its data directory`;
    if (voters.includes(id)) return null;
    const namesakes = namesakesOf(id, configuration);
    if (namesakes.length > 0) return this.#replacementStep(request, namesakes);
    if (!learners.includes(id)) return { kind: "add", id, address, asLearner: false };
    return staysLearner || staging.includes(id) ? null : { kind: "promote", id };
  }

  #replacementStep({ id: withId, address, mayReplace }: JoinRequest, namesakes: NodeId[]): Step {
    const { autoReplaceMs, membership, view } = this.#options;
    const [id = "", ...others] = namesakes;
    if (membership.isReplacingWith(withId)) return null;
    if (!mayReplace || autoReplaceMs === 0) {
      return `automatic replacement is off; if ${id} has lost its data: quorate member replace ${id} ${withId} ${address}`;
    }
    const heard = namesakes.find((one) => !this.#isSilent(one));
    if (heard !== undefined) return this.#describeHeard(heard);
    // A disk that was wiped again during its replacement has left a learner behind.
    const leftover = others.find((one) => view().configuration.learners.includes(one));
    if (leftover !== undefined) return { kind: "remove", id: leftover };
    return { kind: "replace", id, withId, address };
  }

  #silentMs(id: NodeId): number {
    const { nodeId, nowMs, lastContactMs } = this.#options;
    const calledMs = nowMs() - (this.#calledSinceMs.get(id) ?? nowMs());
    return id === nodeId ? 0 : Math.min(calledMs, lastContactMs(id) ?? Infinity);
  }

  #isSilent(id: NodeId): boolean {
    return this.#silentMs(id) >= this.#options.autoReplaceMs;
  }

  #describeHeard(id: NodeId): string {
    const limit = Math.ceil(this.#options.autoReplaceMs / 1000);
    const silent = Math.floor(this.#silentMs(id) / 1000);
    return (
      `it replaces the member ${id} once that has been silent for ${limit} s (so far ${silent} s). ` +
      `If ${id} is running, give this node another name`
    );
  }

  /** Resolves with the reason for a refusal, or null. */
  #propose(change: MembersChange): Promise<string | null> {
    const { membership, view } = this.#options;
    // Of two nodes with one name that ask at once, only the first may be added.
    const expectedConfigurationIndex = view().configurationIndex;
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
        (outcome) => resolve(outcome.kind === "done" ? null : (outcome.message ?? outcome.code)),
        () => this.#isSilent(change.id),
      );
    });
  }

  /** Only a committed configuration counts: the node creates its directory on this word. */
  #verdict({ id, staysLearner }: JoinRequest, obstacle: string): Verdict {
    const { configuration, configurationIndex, commitIndex } = this.#options.view();
    const { voters, learners, retired } = configuration;
    const [predecessor] = namesakesOf(id, configuration);
    const verdict = (state: Verdict["state"], text = obstacle): Verdict => ({
      state,
      staysLearner: predecessor !== undefined && isLearnerForGood(predecessor, configuration),
      obstacle: text.slice(0, TEXT_MAX_UNITS),
    });
    const inProgress = obstacle === "" ? "a membership change is in progress" : obstacle;
    if (configurationIndex > commitIndex) return verdict("waiting", inProgress);
    if (retired.includes(id)) return verdict("retired");
    if (voters.includes(id)) return verdict("done", "");
    if (!learners.includes(id)) return verdict("waiting", inProgress);
    return verdict(staysLearner && predecessor === undefined ? "done" : "admitted");
  }
}

function isChange(step: Step): step is MembersChange {
  return step !== null && typeof step !== "string";
}

/** The other members with the name of `id`: voters first, and then the one with the plain name. */
function namesakesOf(id: NodeId, { voters, learners }: Configuration): NodeId[] {
  const name = nameOfMember(id);
  return [...voters, ...learners].filter(
    (member) => member !== id && (member === name || nameOfMember(member) === name),
  );
}

/**
 * Only an operator adds a learner that is not meant to vote, and does so under a plain name. A
 * learner with a suffix is its successor, or else has not finished joining.
 */
function isLearnerForGood(id: NodeId, { learners, staging, retired }: Configuration): boolean {
  const name = nameOfMember(id);
  return learners.includes(id) && !staging.includes(id) && (id === name || retired.includes(name));
}
