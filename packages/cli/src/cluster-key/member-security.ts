import { setTimeout as delay } from "node:timers/promises";

import type { NodeId, SecurityStatus } from "@quorate/wire";

import { findMembers } from "../cluster/health/members.ts";
import type { NodeAnswer } from "../cluster/health/node-health.ts";
import { observeCluster } from "../cluster/observation/observe.ts";
import type { Target } from "../cluster/target.ts";
import type { JsonValue } from "../output/json.ts";
import type { CommandContext } from "../input/context.ts";

/** What a member reports about its certificate. */
export interface MemberSecurity {
  /** The endpoint, if no node could name the members. */
  readonly id: NodeId;
  /** Null if it did not answer. */
  readonly security: SecurityStatus | null;
  /** Why it did not answer. */
  readonly problem: string | null;
}

const POLL_MS = 200;

/** Asks every member. Repeats that until `isDone` and none is too slow to answer, or until `--timeout` has passed. */
export async function askMembers(
  { options: { timeoutMs } }: CommandContext,
  target: Target,
  isDone: (members: readonly MemberSecurity[]) => boolean,
): Promise<MemberSecurity[]> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const report = await observeCluster(target, timeoutMs);
    const { nodes } = report;
    const members = (findMembers(report)?.members ?? nodes).map(({ id }) => {
      const answer = nodes.find((node) => node.id === id)?.answer ?? { kind: "silent" };
      const security = answer.kind === "answered" ? (answer.status.security ?? null) : null;
      return { id, security, problem: security === null ? problemOf(answer) : null };
    });
    const isSlow = nodes.some(({ answer }) => hasTimedOut(answer));
    if ((!isSlow && isDone(members)) || performance.now() >= deadlineMs) return members;
    await delay(POLL_MS);
  }
}

/** One status request waits only a second, which a busy machine's handshake can exceed. */
function hasTimedOut(answer: NodeAnswer): boolean {
  return answer.kind === "unreachable" ? answer.hasTimedOut === true : answer.kind === "silent";
}

function problemOf(answer: NodeAnswer): string {
  switch (answer.kind) {
    case "answered":
      return "does not report its certificate";
    case "refused":
      return "is down";
    case "silent":
      return "does not answer";
    case "unreachable":
      return `cannot be reached with TLS: ${answer.detail}`;
  }
}

export function memberFields({ id, security, problem }: MemberSecurity): Record<string, JsonValue> {
  const { mode = null, signer = null, trusted = [] } = security ?? {};
  return { id, mode, signer, trusted, problem };
}
