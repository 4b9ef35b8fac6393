import type { NodeId, Role } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import type { LocalNodeState } from "../local-cluster/local-cluster.ts";

/**
 * The properties of a node that selectors match on. A selector is a command-line argument that
 * picks nodes: a node id, or a keyword such as `leader`.
 */
export interface SelectableNode {
  readonly id: NodeId;
  readonly state: LocalNodeState;
  /** The node's role. For a node that is down or paused, its last known role. Null if unknown. */
  readonly role: Role | null;
}

interface SelectionRequest {
  readonly selectors: readonly string[];
  readonly nodes: readonly SelectableNode[];
  /**
   * The states that the command can act on. A keyword selector, such as `random`, matches only
   * nodes in these states. A node id matches in any state.
   */
  readonly eligibleStates: readonly LocalNodeState[];
  /** Returns a random integer in [0, `count`). */
  readonly randomIndex: (count: number) => number;
}

const KEYWORDS = ["leader", "follower", "random", "all"] as const;

/** Whether any selector depends on the nodes' roles. */
export function needsRoles(selectors: readonly string[]): boolean {
  return selectors.some((selector) => selector === "leader" || selector === "follower");
}

/**
 * The selected nodes, without duplicates, in the order of the selectors. `leader`, `follower` and
 * `random` each pick one node. They skip nodes that an earlier selector picked, and nodes that any
 * selector names by id: `random n1` selects two different nodes.
 * @throws CommandError `notFound` if a selector matches no node.
 */
export function selectNodes(selection: SelectionRequest): NodeId[] {
  const chosen: NodeId[] = [];
  for (const selector of selection.selectors) {
    for (const id of resolveSelector(selector, selection, chosen)) {
      if (!chosen.includes(id)) chosen.push(id);
    }
  }
  return chosen;
}

function resolveSelector(
  selector: string,
  selection: SelectionRequest,
  chosen: readonly NodeId[],
): NodeId[] {
  if (selection.nodes.some((node) => node.id === selector)) return [selector];
  if (
    selector === "follower" &&
    selection.nodes.length === 1 &&
    selection.nodes[0]?.role === "leader"
  ) {
    throw noFollowerError();
  }
  const eligible = selection.nodes.filter((node) => selection.eligibleStates.includes(node.state));
  const unselected = eligible.filter(
    ({ id }) => !chosen.includes(id) && !selection.selectors.includes(id),
  );
  switch (selector) {
    case "all":
      return eligible.map((node) => node.id);
    case "leader":
    case "follower":
      return firstWithRole(unselected, selector, selection.eligibleStates);
    case "random":
      return [
        idOrThrowNotFound(
          unselected[selection.randomIndex(unselected.length)],
          `no node is ${selection.eligibleStates[0]}`,
        ),
      ];
    default:
      throw unknownNodeError(selector, selection.nodes);
  }
}

function firstWithRole(
  nodes: readonly SelectableNode[],
  role: Role,
  states: SelectionRequest["eligibleStates"],
): NodeId[] {
  const found = nodes.find((node) => node.role === role);
  const notFoundMessage = states.includes("running")
    ? `no eligible node is currently a ${role}`
    : `no node that is ${states[0]} was a ${role}`;
  return [idOrThrowNotFound(found, notFoundMessage)];
}

function idOrThrowNotFound(node: SelectableNode | undefined, notFoundMessage: string): NodeId {
  if (node !== undefined) return node.id;
  throw new CommandError("notFound", notFoundMessage, { try: ["quorate status", "quorate ps"] });
}

export function noFollowerError(): CommandError {
  return new CommandError("notFound", "there is no follower: this cluster has only one node", {
    try: ["quorate add-node"],
  });
}

function unknownNodeError(selector: string, nodes: readonly SelectableNode[]): CommandError {
  const ids = nodes.map((node) => node.id);
  return new CommandError("notFound", `there is no node "${selector}"`, {
    why: [`name a node (${ids.join(", ")}) or a selector (${KEYWORDS.join(", ")})`],
    try: ["quorate ps"],
  });
}
