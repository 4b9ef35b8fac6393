import { type ByteSource, valueArgument } from "../arguments/byte-argument.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import {
  PassedOptions,
  REQUEST_OPTIONS,
  effectiveTimeoutMs,
} from "../arguments/options-argument.ts";
import type { OrDefault } from "../arguments/or-default.ts";
import type { CallRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { GetOptions } from "../connection/client-options.ts";
import { type ReadMode, readModeArgument } from "./range-options.ts";

/** Options of a query of the application. */
export interface QueryOptions extends GetOptions {
  /**
   * If the application has no answer yet, waits this long for one, through failovers and outages.
   * `timeoutMs` comes on top of it. Default: 0. Infinity: no limit.
   */
  readonly waitMs?: number | undefined;
}

const QUERY_OPTIONS = [...REQUEST_OPTIONS, "waitMs"];

/**
 * The longest wait in one request. A longer `waitMs` is split into several requests, so that a lost
 * request is noticed.
 */
const LONG_POLL_MAX_MS = 30_000;

export async function queryApplication(
  calls: ClientCalls,
  query: ByteSource,
  options: OrDefault<QueryOptions>,
): Promise<Uint8Array | null> {
  const { nodes, platform } = calls.context;
  const bytes = valueArgument(query, "query");
  const passed = new PassedOptions(options, QUERY_OPTIONS);
  const waitMs = passed.get("waitMs") ?? 0;
  if (typeof waitMs !== "number" || !(waitMs >= 0)) {
    throw invalidArgument("waitMs", waitMs, "a number of ms, 0 or more");
  }
  const readMode = readModeArgument(passed, nodes);
  const limits = calls.limitsOf(passed);
  const deadlineMs = platform.stack.nowMs() + waitMs;
  const leftMs = (): number => Math.max(0, Math.ceil(deadlineMs - platform.stack.nowMs()));

  // The first request does not wait, so a wrong address or an old cluster fails in the usual time.
  const first = queryRequest(calls, bytes, readMode, () => 0);
  let { answer } = await calls.call(bytes.byteLength, limits, first);
  while (answer === null && leftMs() > 0) {
    const request = queryRequest(calls, bytes, readMode, () =>
      Math.min(leftMs(), LONG_POLL_MAX_MS),
    );
    // Long polls bypass the client's limit on requests in flight, because they could otherwise use
    // it up.
    ({ answer } = await calls.callUnthrottled(
      { timeoutMs: leftMs() + effectiveTimeoutMs(limits), signal: limits.signal },
      { ...request, attemptBaseMs: effectiveTimeoutMs(limits) },
    ));
  }
  return answer;
}

function queryRequest(
  calls: ClientCalls,
  query: Uint8Array,
  { consistency, maxStalenessMs, pinnedTo }: ReadMode,
  holdMs: () => number,
): CallRequest<{ readonly answer: Uint8Array | null }> {
  const { nodes } = calls.context;
  return {
    verb: "query",
    build: (requestId) => ({
      type: "Query",
      requestId,
      query,
      consistency,
      maxStalenessMs,
      minIndex: nodes.lineage.applicationIndex,
      waitMs: holdMs(),
    }),
    read: (reply) => {
      if (reply.type !== "QueryReply") return null;
      calls.saw(reply.revision);
      nodes.lineage.sawApplicationAt(reply.appliedIndex);
      return { answer: reply.answer?.slice() ?? null };
    },
    effect: "read",
    need: consistency === "stale" ? "any" : "led",
    pinnedTo,
    holdMs,
  };
}
