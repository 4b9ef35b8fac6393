import type { Owner } from "../../budget/shares.ts";
import type { Caller } from "../request-context.ts";
import type { Policy } from "./policy.ts";
import { sourceKey } from "./source-key.ts";

/**
 * Whose share of the memory budget a caller uses: its user's, or its host's if authentication is
 * disabled. The kind `stranger` is for a caller that has not authenticated.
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
