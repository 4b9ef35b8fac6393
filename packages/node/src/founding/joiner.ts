import type { NodeStatus } from "@quorate/wire";
import { nameOfMember } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { Log } from "../reports/log.ts";
import type { ClusterSearch } from "./cluster-search.ts";
import { PollLoop } from "./poll-loop.ts";

export interface JoinerOptions {
  readonly status: () => NodeStatus;
  /** Whether this node may replace a silent member that has the same name. */
  readonly mayReplace: boolean;
  readonly staysLearner: boolean;
  readonly search: ClusterSearch;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Finishes the join of a node that was admitted as a learner. The node repeats its join request,
 * because a leader forgets a pending member replacement when it steps down, and gives up on a
 * learner that is down for a while. The loop runs at every start, and ends at once if the node is
 * an initial member or already a voter.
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
    const { search, mayReplace, staysLearner, log } = this.#options;
    const status = this.#options.status();
    const id = status.nodeId;
    if (nameOfMember(id) === id || status.retired || isCommittedVoter(status)) {
      this.stop();
      return;
    }
    for (const { address } of status.members) search.learn(address);
    const survey = await search.survey();
    if (this.#loop.isStopped) return;
    const reply = await search.askToJoin(survey, { id, mayReplace, staysLearner });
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
