import { ConnectionError } from "../net/connection-error.ts";
import type { ErrorReply, FoundRequest } from "../protocol/client-messages.ts";
import { QuorateError } from "../protocol/errors.ts";
import type { Reservation } from "../protocol/founding.ts";
import type { NodeId } from "../protocol/ids.ts";
import type { MemberAddress } from "../protocol/log-entry.ts";
import type { NodeStatus } from "../protocol/node-status.ts";
import type { NodeCaller, SurveyedNode } from "./ask-node.ts";
import { askNode, surveyNode } from "./ask-node.ts";
import type { Obstacle, Survey } from "./init-plan.ts";
import { nextStep, waitingOf } from "./init-plan.ts";

const RETRY_MS = 100;

/** A node that is down must not hold up a round for long, and a busy one needs time to reply. */
const ASK_MIN_MS = 1000;
const ASK_MAX_MS = 5000;

export interface InitOptions extends Omit<NodeCaller, "timeoutMs"> {
  readonly endpoints: readonly string[];
  /** The founders. Default: the `initial-cluster` of a blank node among the endpoints. */
  readonly members?: readonly MemberAddress[] | undefined;
  /** For the whole call. */
  readonly timeoutMs: number;
}

export interface InitResult {
  /** False if the cluster already existed when the call began. */
  readonly isNew: boolean;
  readonly leader: NodeStatus;
  /** The names of blank nodes that are still waiting to join. */
  readonly waiting: readonly NodeId[];
}

/** `init` did not finish. It is always safe to repeat. */
export class InitError extends QuorateError {
  override readonly name = "InitError";
  override readonly code: Obstacle["code"];
  readonly why: readonly string[];

  /** `cause` is the node's refusal of the caller's credentials, if that ended the call. */
  constructor({ code, what, why }: Obstacle, cause?: ErrorReply | ConnectionError) {
    super(what, cause === undefined ? {} : { cause });
    this.code = code;
    this.why = why;
  }
}

/**
 * Founds a cluster of blank nodes unless one exists, and waits until it can serve
 * (docs/internals/decisions/0029-founding-is-an-act.md). The caller keeps no state, so it may be
 * interrupted at any point, and several may run at once.
 *
 * @throws InitError
 */
export async function initCluster(options: InitOptions): Promise<InitResult> {
  const { stack, timeoutMs } = options;
  const deadlineMs = stack.nowMs() + timeoutMs;
  const askMs = Math.min(ASK_MAX_MS, Math.max(ASK_MIN_MS, timeoutMs / 2));
  const caller = { ...options, timeoutMs: askMs };
  let isNew = false;
  for (;;) {
    const survey = await surveyAll(caller, options);
    const step = nextStep(survey);
    if (step.kind === "fail") throw new InitError(step);
    let obstacle: Obstacle | null;
    if (step.kind === "done") {
      obstacle = await checkAuthentication(caller, step.leader);
      const waiting = survey.nodes.flatMap((node) => waitingOf(node)?.name ?? []);
      if (obstacle === null) return { isNew, leader: step.leader.status, waiting };
    } else if (step.kind === "found") {
      obstacle = await send(caller, survey, "reserve", step.reservation);
      // One node is enough: the others create their directories when they see its origin.
      if (obstacle === null) await send(caller, survey, "create", step.reservation);
      isNew = true;
    } else {
      obstacle = step;
    }
    if (stack.nowMs() >= deadlineMs) throw new InitError(failureOf(obstacle, isNew));
    await new Promise<void>((resolve) => stack.after(RETRY_MS, resolve));
  }
}

/** Once nodes may have created their directories, the error must not claim that nothing changed. */
function failureOf(obstacle: Obstacle | null, isNew: boolean): Obstacle {
  if (obstacle !== null && (!isNew || obstacle.code === "refused")) return obstacle;
  const what = "the initialization has begun, but the cluster is not ready yet";
  return { code: "noLeader", what, why: obstacle?.why ?? [] };
}

/** A leader with the setting `secure` enforces it at once, but can add users only after committing it. */
async function checkAuthentication(
  caller: NodeCaller,
  { address, status }: SurveyedNode,
): Promise<Obstacle | null> {
  if (status.security?.isAuthEnabled !== true) return null;
  const answer = await askNode(caller, address, { type: "ReadAccess", requestId: 1 });
  const reply = answer instanceof ConnectionError ? answer : answer.reply;
  if ("isAuthEnabled" in reply && reply.isAuthEnabled) return null;
  const why =
    "isAuthEnabled" in reply
      ? "authentication is committed only once every member has connected to the leader"
      : describeFailure(address, reply);
  return { code: "noLeader", what: "the cluster exists, but is not ready yet", why: [why] };
}

/** Asks the endpoints, and then the founders and leaders that they name. */
async function surveyAll(caller: NodeCaller, options: InitOptions): Promise<Survey> {
  const nodes: SurveyedNode[] = [];
  const silent = new Map<string, string>();
  const asked = new Set<string>();
  const ask = async (addresses: readonly string[]): Promise<void> => {
    const fresh = [...new Set(addresses)].filter((address) => !asked.has(address));
    for (const address of fresh) asked.add(address);
    const answers = await Promise.all(
      fresh.map(async (address) => [address, await surveyNode(caller, address)] as const),
    );
    for (const [address, answer] of answers) {
      if ("status" in answer) nodes.push(answer);
      else silent.set(address, describeFailure(address, answer));
    }
  };
  await ask([...options.endpoints, ...(options.members ?? []).map(({ address }) => address)]);
  const listed = nodes.map(waitingOf).find((waiting) => waiting !== null)?.initialCluster;
  const members = options.members?.toSorted((a, b) => (a.id < b.id ? -1 : 1)) ?? listed ?? null;
  await ask((members ?? []).map(({ address }) => address));
  if (nodes.every(({ status }) => status.role !== "leader")) {
    const leaders = nodes.flatMap(({ status }) =>
      status.members.filter(({ id }) => id === status.leaderId),
    );
    await ask(leaders.map(({ address }) => address));
  }
  return { members, nodes, silent };
}

/** Sends a step to every founder. Returns null if all accept it. */
async function send(
  caller: NodeCaller,
  { members }: Survey,
  step: FoundRequest["step"],
  reservation: Reservation,
): Promise<Obstacle | null> {
  const request: FoundRequest = { type: "Found", requestId: 1, step, ...reservation };
  const failures = await Promise.all(
    (members ?? []).map(async ({ address }) => {
      const answer = await askNode(caller, address, request);
      const reply = answer instanceof ConnectionError ? answer : answer.reply;
      return "type" in reply && reply.type === "FoundReply"
        ? []
        : [describeFailure(address, reply)];
    }),
  );
  const why = failures.flat();
  const what = "not every node accepted its reservation, so nothing was initialized";
  return why.length === 0 ? null : { code: "refused", what, why };
}

/** @throws InitError if the node does not accept the caller, which no retry can change. */
function describeFailure(address: string, failure: ErrorReply | ConnectionError): string {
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
