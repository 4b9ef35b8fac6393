import type { NodeEvent, NodeEventKind } from "./node-event.ts";

/**
 * Maps each newer event to the older event kind under which it is sent. Released clients reject
 * unknown kinds, so the real name is sent in `details.eventName`.
 */
const CARRIERS = {
  storeNearlyFull: "persistSlow",
  storeFull: "persistSlow",
  storeHasSpace: "persistSlow",
  writesBlocked: "persistSlow",
  writesResumed: "persistSlow",
  filesLost: "persistSlow",
  snapshotLost: "persistSlow",
  snapshotRepaired: "persistSlow",
  stateDiverged: "snapshotDamaged",
  stateMatches: "snapshotDamaged",
  snapshotRejected: "snapshotDamaged",
  diskFaultInjected: "persistSlow",
  diskFaultCleared: "persistSlow",
  networkFaultInjected: "peerDisconnected",
  networkFaultCleared: "peerConnected",
  crashInjected: "peerDisconnected",
} as const satisfies Record<string, NodeEventKind>;

export type EventName = NodeEventKind | keyof typeof CARRIERS;

type KindAndDetails = Pick<NodeEvent, "kind" | "details">;

function isCarried(name: unknown): name is keyof typeof CARRIERS {
  return typeof name === "string" && Object.hasOwn(CARRIERS, name);
}

/** The kind and details with which an event is sent and logged. */
export function encodeEventName(name: EventName, details: NodeEvent["details"]): KindAndDetails {
  if (!isCarried(name)) return { kind: name, details };
  return { kind: CARRIERS[name], details: { eventName: name, ...details } };
}

/** An event's own name, or its kind if it has no name that this version knows. */
export function decodeEventName({ kind, details: { eventName } }: KindAndDetails): EventName {
  return isCarried(eventName) ? eventName : kind;
}
