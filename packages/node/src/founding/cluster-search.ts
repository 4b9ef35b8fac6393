import type { JoinReply, JoinRequest } from "@quorate/wire";
import type { NodeCaller, SurveyedNode } from "@quorate/wire/founding";
import { askNode, surveyNode } from "@quorate/wire/founding";
import { ConnectionError, parseAddress } from "@quorate/wire/net";

/**
 * How many addresses learned from other nodes are kept. Without a limit, other nodes could make
 * this one dial arbitrarily many addresses.
 */
const LEARNED_ADDRESSES_MAX = 32;

/** What a joining node has learned about its cluster by asking other nodes for their status. */
export interface SurveyResult {
  /** The nodes that have the cluster's data. */
  readonly members: readonly SurveyedNode[];
  /** Why nodes did not reply. */
  readonly failures: readonly string[];
}

/** Looks for the cluster at the configured addresses, and at those that it learns from others. */
export class ClusterSearch {
  readonly #caller: NodeCaller;
  readonly #configuredAddresses: readonly string[];
  readonly #ownAddress: string;
  readonly #learnedAddresses = new Set<string>();

  constructor(caller: NodeCaller, configuredAddresses: readonly string[], ownAddress: string) {
    this.#caller = caller;
    this.#configuredAddresses = configuredAddresses;
    this.#ownAddress = ownAddress;
  }

  /**
   * Adds an address at which to look for the cluster. The configured addresses may be out of date,
   * so the cluster's members may be found only at addresses learned from other nodes.
   */
  addAddress(address: string): void {
    if (parseAddress(address) === null) return;
    this.#learnedAddresses.delete(address);
    this.#learnedAddresses.add(address);
    const [oldest = ""] = this.#learnedAddresses;
    if (this.#learnedAddresses.size > LEARNED_ADDRESSES_MAX) this.#learnedAddresses.delete(oldest);
  }

  async survey(): Promise<SurveyResult> {
    const addresses = new Set([...this.#configuredAddresses, ...this.#learnedAddresses]);
    addresses.delete(this.#ownAddress);
    const answers = await Promise.all(
      [...addresses].map((address) => surveyNode(this.#caller, address)),
    );
    const reachableNodes = answers.filter((answer) => "status" in answer);
    // A restore or recovery replaces the cluster with a new one. Members of the old cluster may
    // still have a leader and a higher term, so they must be ignored. In a node's handshake
    // (`hello`), `origin` identifies its cluster, and `replaces` lists the origins of the clusters
    // that were replaced.
    const replacedOrigins = new Set(reachableNodes.flatMap(({ hello }) => hello.replaces ?? []));
    const members = reachableNodes.filter(
      ({ hello, status }) => status.members.length > 0 && !replacedOrigins.has(hello.origin ?? ""),
    );
    for (const { status } of members) {
      for (const { address } of status.members) this.addAddress(address);
    }
    const failures = answers.flatMap((answer) => ("status" in answer ? [] : [answer.message]));
    return { members, failures };
  }

  /**
   * Asks the leader to admit this node. Returns its reply, an error message if the request failed,
   * or null if no leader was found.
   */
  async askToJoin(
    { members }: SurveyResult,
    request: Omit<JoinRequest, "type" | "requestId" | "address">,
  ): Promise<JoinReply | string | null> {
    const [leader] = members
      .filter(({ status }) => status.role === "leader")
      .toSorted((a, b) => b.status.currentTerm - a.status.currentTerm);
    if (leader === undefined) return null;
    const answer = await askNode(this.#caller, leader.address, {
      type: "Join",
      requestId: 1,
      address: this.#ownAddress,
      ...request,
    });
    if (answer instanceof ConnectionError) return answer.message;
    return answer.reply.type === "ErrorReply" ? answer.reply.message : answer.reply;
  }
}
