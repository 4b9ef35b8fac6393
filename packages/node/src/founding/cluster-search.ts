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
  /** One error message for each address that did not return a status. */
  readonly failures: readonly string[];
}

/**
 * Finds the cluster that this node wants to join. The search tries the configured addresses, and
 * addresses learned from other nodes.
 */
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

  /**
   * Asks the node at every known address for its status, and remembers the member addresses in the
   * replies.
   */
  async survey(): Promise<SurveyResult> {
    const addresses = new Set([...this.#configuredAddresses, ...this.#learnedAddresses]);
    addresses.delete(this.#ownAddress);
    const answers = await Promise.all(
      [...addresses].map((address) => surveyNode(this.#caller, address)),
    );
    const reachableNodes = answers.filter((answer) => "status" in answer);
    // A restore or recovery replaces the cluster with a new one. Ignore the old cluster's members,
    // which may still have a leader and a higher term. Each node's handshake message tells them
    // apart: `hello.origin` identifies the node's cluster, and `hello.replaces` identifies the
    // older clusters that were replaced.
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
