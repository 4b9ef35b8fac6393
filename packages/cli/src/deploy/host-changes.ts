import { isIP } from "node:net";

import { CommandError } from "../shell/errors.ts";
import type { Deployment, PlannedNode } from "./deployment.ts";
import { hostOf, isLoopback } from "./host-list.ts";
import { portOf, unitOf } from "./systemd.ts";

/** The nodes of a deployment on hosts whose address is new. */
export interface HostChanges {
  readonly added: readonly PlannedNode[];
  /** Moved nodes that may still be serving. They restart one at a time. */
  readonly rolling: readonly PlannedNode[];
  /** Moved nodes before whose restart a wait for a healthy cluster could not succeed. */
  readonly atOnce: readonly PlannedNode[];
}

export function hostChanges(
  running: readonly PlannedNode[],
  nodes: readonly PlannedNode[],
): HostChanges {
  const kept = nodes.flatMap((node) =>
    running.filter(({ name }) => name === node.name).map((old) => ({ old, node })),
  );
  // A host name may stand for the same machine as before. Another IP address hardly does.
  const inPlace = kept.filter(({ old, node }) => {
    const [from, to] = [hostOf(old), hostOf(node)];
    return from === to || isIP(from) === 0 || isIP(to) === 0;
  });
  // The wait knows only the new addresses.
  const canWait = inPlace.some(({ old, node }) => portOf(old) === portOf(node));
  const moved = kept.filter(({ old, node }) => old.address !== node.address);
  const rolling = moved.filter(
    (move) => canWait && inPlace.includes(move) && !isLoopback(move.node),
  );
  return {
    added: nodes.filter((node) => running.every(({ name }) => name !== node.name)),
    rolling: rolling.map(({ node }) => node),
    atOnce: moved.filter((move) => !rolling.includes(move)).map(({ node }) => node),
  };
}

export function outageWarnings({ atOnce }: HostChanges): string[] {
  if (atOnce.length === 0) return [];
  const names = atOnce.map(({ name }) => name).join(", ");
  return [
    `the steps restart ${names} without waiting for a healthy cluster: expect an outage unless the other running nodes are a majority`,
  ];
}

/**
 * A unit's name is also that of its data directory, so a node must keep its unit, and no other may take it.
 *
 * @throws CommandError `localConflict`.
 */
export function refuseUnitChanges(before: Deployment, after: Deployment): void {
  if (after.nodes.some(isLoopback)) return;
  for (const old of before.nodes) {
    const unit = unitOf(old, before);
    const same = after.nodes.find(({ name }) => name === old.name);
    if (same !== undefined && unitOf(same, after) !== unit) {
      throw new CommandError("localConflict", `${old.name} cannot share the host ${hostOf(same)}`, {
        why: [`it runs as ${unit}.service, which works only for a node that is alone on its host`],
        try: [
          "give each node its own host",
          `remove ${old.name} with one --update, and add both nodes of that host with the next`,
        ],
      });
    }
    const successor = after.nodes.find(
      (node) => node !== same && hostOf(node) === hostOf(old) && unitOf(node, after) === unit,
    );
    if (successor === undefined) continue;
    const isAdded = before.nodes.every(({ name }) => name !== successor.name);
    if (same !== undefined && !isAdded) continue;
    const what = `${successor.name} would take the unit and the data directory of ${old.name} on ${hostOf(old)}`;
    throw new CommandError("localConflict", what, {
      try: [
        ...(same === undefined && isAdded
          ? [`${old.name}=${successor.address}, to keep the node and change its address`]
          : []),
        `take ${old.name} off that host with one --update, delete its data there, and use the host in the next`,
      ],
    });
  }
}
