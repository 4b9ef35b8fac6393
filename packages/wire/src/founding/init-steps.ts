import { ConnectionError } from "../net/connection-error.ts";
import type { ErrorReply } from "../protocol/requests/error-reply.ts";
import type { FoundRequest } from "../protocol/requests/founding.ts";
import type { Reservation } from "../protocol/founding.ts";
import type { MemberAddress } from "../protocol/log-entry.ts";
import type { NodeCaller, SurveyedNode } from "./ask-node.ts";
import { askNode, surveyNode } from "./ask-node.ts";
import { InitError } from "./init-error.ts";
import type { InitFailure, Survey } from "./init-plan.ts";
import { waitingStatus } from "./init-plan.ts";

const RETRY_MS = 100;

/**
 * The bounds of one request's timeout. The minimum gives a busy node time to reply. The maximum
 * keeps a node that is down from delaying the next attempt for long.
 */
const REQUEST_TIMEOUT_MIN_MS = 1000;
const REQUEST_TIMEOUT_MAX_MS = 5000;

/** Where to find the nodes. */
export interface NodeAddresses {
  readonly endpoints: readonly string[];
  /**
   * The cluster's initial members. Default: the `initial-cluster` setting of an endpoint that has
   * no data yet.
   */
  readonly members?: readonly MemberAddress[] | undefined;
}

/**
 * Returns a copy of the connection settings with the timeout for a single request. The given
 * `timeoutMs` is the timeout for the whole initialization.
 */
export function withRequestTimeout({ dialer, stack, hello, timeoutMs }: NodeCaller): NodeCaller {
  const requestTimeoutMs = Math.min(
    REQUEST_TIMEOUT_MAX_MS,
    Math.max(REQUEST_TIMEOUT_MIN_MS, timeoutMs / 2),
  );
  return { dialer, stack, hello, timeoutMs: requestTimeoutMs };
}

export function pauseBeforeRetry({ stack }: NodeCaller): Promise<void> {
  return new Promise((resolve) => stack.after(RETRY_MS, resolve));
}

/**
 * The failure to report when the initialization times out. If `hasBegunCreation` is true, nodes may
 * have created their data directories, so the error must not claim that nothing changed.
 */
export function timeoutFailure(
  lastFailure: InitFailure | null,
  hasBegunCreation: boolean,
): InitFailure {
  if (lastFailure !== null && (!hasBegunCreation || lastFailure.code === "refused")) {
    return lastFailure;
  }
  const what = "the initialization has begun, but the cluster is not ready yet";
  return { code: "noLeader", what, why: lastFailure?.why ?? [] };
}

/**
 * Checks that a new cluster is ready to add users. With the `secure` setting, the leader demands
 * authentication as soon as it starts. But users can be added only after the log entry that enables
 * authentication is committed. Until then, this function returns a failure.
 */
export async function checkAuthCommitted(
  caller: NodeCaller,
  { address, status }: SurveyedNode,
): Promise<InitFailure | null> {
  if (status.security?.isAuthEnabled !== true) return null;
  const answer = await askNode(caller, address, { type: "ReadAccess", requestId: 1 });
  const reply = answer instanceof ConnectionError ? answer : answer.reply;
  if ("isAuthEnabled" in reply && reply.isAuthEnabled) return null;
  const why =
    "isAuthEnabled" in reply
      ? "authentication is committed only once every member has connected to the leader"
      : describeFailureOrThrow(address, reply);
  return { code: "noLeader", what: "the cluster exists, but is not ready yet", why: [why] };
}

/**
 * Gets the status of the endpoints, and then of the initial members and leaders that the endpoints
 * report.
 */
export async function queryAllStatuses(
  caller: NodeCaller,
  options: NodeAddresses,
): Promise<Survey> {
  const nodes: SurveyedNode[] = [];
  const unreachable = new Map<string, string>();
  const queried = new Set<string>();
  const query = async (addresses: readonly string[]): Promise<void> => {
    const newAddresses = [...new Set(addresses)].filter((address) => !queried.has(address));
    for (const address of newAddresses) queried.add(address);
    const answers = await Promise.all(
      newAddresses.map(async (address) => [address, await surveyNode(caller, address)] as const),
    );
    for (const [address, answer] of answers) {
      if ("status" in answer) nodes.push(answer);
      else unreachable.set(address, describeFailureOrThrow(address, noLeaderAsDenied(answer)));
    }
  };
  await query([...options.endpoints, ...(options.members ?? []).map(({ address }) => address)]);
  const configuredMembers = nodes
    .map(waitingStatus)
    .find((waiting) => waiting !== null)?.initialCluster;
  const members =
    options.members?.toSorted((a, b) => (a.id < b.id ? -1 : 1)) ?? configuredMembers ?? null;
  await query((members ?? []).map(({ address }) => address));
  if (nodes.every(({ status }) => status.role !== "leader")) {
    const leaders = nodes.flatMap(({ status }) =>
      status.members.filter(({ id }) => id === status.leaderId),
    );
    await query(leaders.map(({ address }) => address));
  }
  return { members, nodes, unreachable };
}

/**
 * Sends one step of `quorate init` to every initial member. `Found` is the protocol's name for the
 * request that bootstraps a cluster. In the `reserve` step, a node promises to form a cluster only
 * with these members. In the `create` step, the node creates that cluster. Returns null if all
 * nodes accept.
 */
export async function sendInitStep(
  caller: NodeCaller,
  { members }: Pick<Survey, "members">,
  step: FoundRequest["step"],
  reservation: Reservation,
): Promise<InitFailure | null> {
  const request: FoundRequest = { type: "Found", requestId: 1, step, ...reservation };
  const failures = await Promise.all(
    (members ?? []).map(async ({ address }) => {
      const answer = await askNode(caller, address, request);
      const reply = answer instanceof ConnectionError ? answer : answer.reply;
      return "type" in reply && reply.type === "FoundReply"
        ? []
        : [describeFailureOrThrow(address, reply)];
    }),
  );
  const why = failures.flat();
  const what = "not every node accepted its reservation, so nothing was initialized";
  return why.length === 0 ? null : { code: "refused", what, why };
}

/**
 * Turns a `noLeader` reply to a status request into a permission error. A node without data knows
 * no users yet, and sends that reply to everyone but the admin.
 */
function noLeaderAsDenied(failure: ErrorReply | ConnectionError): ErrorReply | ConnectionError {
  if (failure instanceof ConnectionError || failure.code !== "noLeader") return failure;
  return { ...failure, code: "permissionDenied", message: "only the admin may run quorate init" };
}

/**
 * Formats a node's failure as one line.
 * @throws InitError if the node denies access, because retrying would not help.
 */
export function describeFailureOrThrow(
  address: string,
  failure: ErrorReply | ConnectionError,
): string {
  const text =
    failure instanceof ConnectionError ? failure.message : `${address}: ${failure.message}`;
  const isDenied =
    failure instanceof ConnectionError
      ? failure.kind === "helloRefused" && failure.refusal?.code !== "tooManyConnections"
      : failure.code === "unauthenticated" || failure.code === "permissionDenied";
  if (!isDenied) return text;
  throw new InitError(
    { code: "denied", what: `${address} refuses this command`, why: [text] },
    failure,
  );
}
