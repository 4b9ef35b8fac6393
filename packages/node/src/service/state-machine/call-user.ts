import { ADMIN_AUTHOR_NAME, type Principal } from "@quorate/wire";
import type { CallBatch } from "../../handlers/messages/call-batch.ts";
import type { ServiceDependencies } from "../member-parts.ts";

/**
 * What the handlers get as `context.user`. Without authentication every caller has every right, and
 * could leave out a certificate, so none has a name.
 */
export function usersOf(
  { security }: Pick<ServiceDependencies, "security">,
  calls: readonly { readonly principal: Principal | null }[],
): CallBatch["users"] {
  return security.isAuthEnabled ? calls.map(({ principal }) => nameOf(principal)) : undefined;
}

export function nameOf(principal: Principal | null): string | null {
  if (principal === null) return null;
  return principal.kind === "admin" ? ADMIN_AUTHOR_NAME : principal.name;
}
