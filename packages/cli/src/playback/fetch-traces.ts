import type { NodeId, TracePage } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { visibleText } from "@quorate/wire/text";
import type { LinkVerdict, NodeLink } from "../dash-state/node-link.ts";
import { ClusterTraces } from "./cluster-traces.ts";
import type { NodeRecord } from "./trace-event.ts";

type Cursor = Pick<TracePage, "bootId" | "position">;

/** On a busy machine, a page also waits while this process parses the other nodes' pages. */
const PAGE_TIMEOUT_MS = 10_000;

export interface TraceAccess {
  readonly read: (address: string, after: Cursor | null, timeoutMs: number) => Promise<TracePage>;
  readonly nowMs: () => number;
}

/** Which part of each node's trace to read. */
export interface Extent {
  readonly start: Cursor | null;
  /** A busy node writes its trace about as fast as it can be read. */
  readonly pagesMax: number;
  /** Whether the part of interest has been read. One more page is then read for its aftermath. */
  readonly isReached?: (record: NodeRecord) => boolean;
}

/** In the past tense, because an episode is still shown after the node has returned. */
const UNAVAILABLE: Readonly<Record<Exclude<LinkVerdict, "live">, string>> = {
  connecting: "the dashboard had no connection to the node",
  silent: "the node did not respond",
  refused: "the node was down when the traces were read",
  unreachable: "the node could not be reached",
  turnedAway: "the node rejected the dashboard's connection",
};

const INDIRECT = "the node cannot be reached directly from here";

/** Reads the traces of all nodes at once, one page per node at a time. */
export async function fetchTraces(
  access: TraceAccess,
  links: Iterable<NodeLink>,
  extent: Extent,
): Promise<ClusterTraces> {
  const traces = new ClusterTraces();
  const best = new Map<NodeId, NodeLink>();
  for (const link of links) {
    const other = link.nodeId === null ? undefined : best.get(link.nodeId);
    if (link.nodeId === null || (other !== undefined && obstacleOf(other) === null)) continue;
    best.set(link.nodeId, link);
  }
  await Promise.all(
    Array.from(best, async ([id, link]) => {
      const problem =
        obstacleOf(link) ??
        (await fetchTrace(traces, access, { id, address: link.address }, extent));
      if (problem !== null) traces.problems.set(id, problem);
    }),
  );
  return traces;
}

function obstacleOf({ verdict, via }: NodeLink): string | null {
  if (verdict !== "live") return UNAVAILABLE[verdict];
  return via === undefined ? null : INDIRECT;
}

/** Returns why the trace could not be read to its end, or null. */
async function fetchTrace(
  traces: ClusterTraces,
  { read, nowMs }: TraceAccess,
  { id, address }: { readonly id: NodeId; readonly address: string },
  { start, pagesMax, isReached }: Extent,
): Promise<string | null> {
  let after = start;
  let wasReached = false;
  for (let pages = 0; pages < pagesMax; pages += 1) {
    let page: TracePage;
    try {
      page = await read(address, after, PAGE_TIMEOUT_MS);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      return failureOf(error);
    }
    if (wasReached && page.isFresh) break;
    // A load balancer may answer from any node.
    if (!traces.take(Buffer.from(page.line).toString(), id)) return INDIRECT;
    if (!page.hasMore) traces.readBy(nowMs(), id);
    if (!page.hasMore || wasReached) break;
    const record = traces.records.find(({ nodeId }) => nodeId === id);
    wasReached = record !== undefined && isReached?.(record) === true;
    after = page;
  }
  return null;
}

function failureOf({ code, message, attempts }: RequestError): string {
  if (code === "timeout") return UNAVAILABLE.silent;
  if (code === "unreachable") return UNAVAILABLE.unreachable;
  return visibleText(attempts.at(-1)?.error.message ?? message).replace(/\.$/u, "");
}
