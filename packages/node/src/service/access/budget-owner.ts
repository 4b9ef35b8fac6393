import type { Owner } from "../../budget/shares.ts";
import type { Caller } from "../request-context.ts";
import type { Policy } from "./policy.ts";
import { sourceKey } from "./source-key.ts";

/**
 * Returns who is charged for a caller's use of the memory budget. That is the caller's user, or the
 * caller's host if authentication is disabled. If it is enabled and the caller has not
 * authenticated, the host is charged under the kind `stranger`.
 */
export function budgetOwner(
  caller: Caller,
  policy: Pick<Policy, "isAuthEnabled" | "rightsOf">,
): Owner {
  if (caller.node !== null) return { kind: "privileged", name: `node ${caller.node}` };
  const host = `host ${sourceKey(caller.address)}`;
  if (!policy.isAuthEnabled) return { kind: "user", name: host };
  const rights = policy.rightsOf(caller);
  if (rights === null) return { kind: "stranger", name: host };
  if (caller.principal?.kind === "admin") return { kind: "privileged", name: "the admin" };
  return { kind: rights.isRoot ? "privileged" : "user", name: `user ${rights.name}` };
}
