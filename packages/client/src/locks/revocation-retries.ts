/*
 * A client may give up a lock during an outage, but the lock's lease survives the outage. Unless
 * the lease is revoked afterwards, the client's key stays in the queue and blocks the other waiters
 * for its TTL.
 *
 * A pending request keeps the process alive. So the revocations are not left pending, but retried
 * in short rounds, and a program that has nothing else to do exits between two rounds. Rounds
 * begin at fixed times, or those of several leases or clients would overlap and leave no such gap.
 */
import type { LeaseId } from "@quorate/wire";
import type { CallContext } from "../connection/call.ts";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import { RequestError } from "../runtime/request-error.ts";
import { isDenied } from "../security/denial.ts";

/** Long enough for a distant client to find the leader and get its reply. */
const ROUND_MS = 2000;
const PAUSE_MS = 1000;

/** The leases that each client has yet to revoke. A client has an entry while its rounds run. */
const pendingByClient = new WeakMap<CallContext, Set<LeaseId>>();

/** Tries to revoke the lease at once, and leaves it to {@link revokeLater} if that fails. */
export async function revokeNowOrLater(calls: ClientCalls, leaseId: LeaseId): Promise<void> {
  if (!(await tryRevoke(calls, leaseId))) revokeLater(calls, leaseId);
}

/** Revokes the lease once the cluster is reachable, unless the client is closed before. */
export function revokeLater(calls: ClientCalls, leaseId: LeaseId): void {
  const pending = pendingByClient.get(calls.context);
  if (pending === undefined) void runRounds(calls, new Set([leaseId]));
  else pending.add(leaseId);
}

async function runRounds(calls: ClientCalls, pending: Set<LeaseId>): Promise<void> {
  const { context } = calls;
  pendingByClient.set(context, pending);
  while (pending.size > 0) {
    const { stack } = context.platform;
    const periodMs = context.nodes.paced(ROUND_MS + PAUSE_MS);
    const waitMs = periodMs - (stack.nowMs() % periodMs);
    await new Promise<void>((resolve) => stack.after(waitMs, resolve).unref());
    await Promise.all(
      [...pending].map(async (leaseId) => {
        if (await tryRevoke(calls, leaseId)) pending.delete(leaseId);
      }),
    );
  }
  pendingByClient.delete(context);
}

/**
 * Resolves with false if the revocation is worth another try.
 *
 * If the cluster was restored from a backup, the client normally fails its next request with
 * `historyChanged`. This background request is exempt, so that the application sees the error on
 * one of its own requests.
 */
async function tryRevoke(calls: ClientCalls, leaseId: LeaseId): Promise<boolean> {
  const request = callRequest("LeaseRevoke", {
    operationName: "lease revocation",
    fields: () => ({ leaseId, session: null }),
    extractResult: () => true,
  });
  const limits = { timeoutMs: calls.context.nodes.paced(ROUND_MS), signal: null };
  try {
    // A lease ends only once, so the request may be resent without a session.
    return await calls.callUnthrottled(limits, { ...request, effect: "once" });
  } catch (error) {
    if (!(error instanceof RequestError)) return true;
    return error.code === "leaseNotFound" || error.code === "closed" || isDenied(error);
  }
}
