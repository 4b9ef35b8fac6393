import type { NodeStatus } from "@quorate/wire";
import { nameOfMember } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { Log } from "../reports/log.ts";
import type { ClusterSearch } from "./cluster-search.ts";
import { PollLoop } from "./poll-loop.ts";

export interface JoinerOptions {
  readonly status: () => NodeStatus;
  /**
   * Whether this node may replace an unresponsive member that has the same name, as it must after
   * losing its data.
   */
  readonly mayReplaceMember: boolean;
  readonly staysLearner: boolean;
  readonly search: ClusterSearch;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Repeats a node's join request after it was admitted as a learner, until the join is complete. One
 * request is not enough, because the leader's work on it can be lost. A leader that steps down
 * forgets which member the node was to replace, and a leader stops promoting a learner that is down
 * for a while.
 * The loop runs at every start, but only for a node that joined by its own request. Such a node has
 * a suffix in its id, as in `n1.3fa9c2`. The loop ends at once if the node is already a voter.
 */
export class Joiner {
  readonly #options: JoinerOptions;
  readonly #loop: PollLoop;

  constructor(options: JoinerOptions) {
    this.#options = options;
    this.#loop = new PollLoop(options.clock, () => this.#repeatJoinRequest());
  }

  start(): void {
    this.#loop.start();
  }

  stop(): void {
    this.#loop.stop();
  }

  async #repeatJoinRequest(): Promise<void> {
    const { search, mayReplaceMember, staysLearner, log } = this.#options;
    const status = this.#options.status();
    const id = status.nodeId;
    if (nameOfMember(id) === id || status.retired || isCommittedVoter(status)) {
      this.stop();
      return;
    }
    for (const { address } of status.members) search.addAddress(address);
    const survey = await search.survey();
    if (this.#loop.isStopped) return;
    const reply = await search.askToJoin(survey, {
      id,
      mayReplace: mayReplaceMember,
      staysLearner,
    });
    if (reply === null || this.#loop.isStopped) return;
    const { state, obstacle } =
      typeof reply === "string" ? { state: null, obstacle: reply } : reply;
    if (state === "done" || state === "retired") this.stop();
    if (obstacle === "" || !this.#loop.shouldLog(obstacle)) return;
    log[state === "retired" ? "warn" : "info"]({ id }, `has not finished joining: ${obstacle}`);
  }
}

function isCommittedVoter({
  nodeId,
  members,
  configurationIndex,
  commitIndex,
}: NodeStatus): boolean {
  return (
    configurationIndex <= commitIndex && members.some(({ id, voter }) => voter && id === nodeId)
  );
}
