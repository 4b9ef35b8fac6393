/* Submits changes to users and roles, and translates the store's errors into etcd errors. */
import type { AccessChange } from "@quorate/wire";
import { isAccessName } from "@quorate/wire";
import type { HeaderResponse } from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { isBuiltIn } from "../../../../kv/access/access-changes.ts";
import { carriesPassword } from "../../../../service/request-traits.ts";
import type { Backend } from "../../backend.ts";
import { etcdError, RefusedError } from "../../errors.ts";
import type { Call } from "../../rpc.ts";
import { catchUp } from "../catch-up.ts";

export const invalidAuthManagementError = (): EtcdError =>
  etcdError(Code.invalidArgument, "invalid auth management");

export const passwordNeedsTlsError = (): EtcdError =>
  new EtcdError(
    Code.failedPrecondition,
    "quorate: passwords are accepted only over TLS: give the nodes a cluster key, and connect to https:// with --cacert",
  );

/** @throws EtcdError unless the caller may manage users and roles. */
export function requireRoot(backend: Backend, call: Call): Promise<void> {
  return backend.senderOf(call).authorize({ type: "ChangeAccess", requestId: 0, changes: [] });
}

/**
 * Makes changes to users and roles. Resolves only once this node has applied them too, so that they
 * are in force for the client's next call to this node.
 */
export async function changeAccess(
  backend: Backend,
  call: Call,
  ...changes: [AccessChange, ...AccessChange[]]
): Promise<HeaderResponse> {
  const request = { type: "ChangeAccess", requestId: 0, changes } as const;
  await requireRoot(backend, call);
  const nameError = findNameError(changes[0]);
  if (nameError !== null) throw nameError;
  if (carriesPassword(request) && !call.connection.isEncrypted) throw passwordNeedsTlsError();
  try {
    await backend.send(request, call);
  } catch (error) {
    const isInvalid = error instanceof RefusedError && error.refusal.code === "invalid";
    throw (isInvalid ? translateInvalidChange(changes[0], backend) : null) ?? error;
  }
  await catchUp(backend);
  return { header: backend.header() };
}

/**
 * Returns etcd's error for an invalid user or role name, or null.
 * - When a user or role is added, only an empty name is rejected here. The store rejects other
 * invalid names, with an error that explains the naming rule.
 * - In any other change, an invalid name is reported as not found, because nothing can have that
 * name.
 */
function findNameError(change: AccessChange): EtcdError | null {
  if (change.kind === "addUser" || change.kind === "addRole") {
    const [kind, name] = "user" in change ? ["user", change.user] : ["role", change.role];
    return name === "" ? etcdError(Code.invalidArgument, `${kind} name is empty`) : null;
  }
  if ("user" in change && !isAccessName(change.user)) return nameNotFoundError("user");
  return "role" in change && !isAccessName(change.role) ? nameNotFoundError("role") : null;
}

export function nameNotFoundError(kind: "user" | "role"): EtcdError {
  return etcdError(Code.failedPrecondition, `${kind} name not found`);
}

/**
 * etcd's error for a change that the store rejected as `invalid`. Null if etcd has no matching
 * error, because the change breaks a rule that only Quorate has.
 */
function translateInvalidChange(change: AccessChange, { parts }: Backend): EtcdError | null {
  const { isAuthEnabled } = parts.service.access.policy;
  switch (change.kind) {
    case "deleteUser":
      return invalidAuthManagementError();
    case "revokeRole":
      return isAuthEnabled && change.user === "root" && change.role === "root"
        ? invalidAuthManagementError()
        : etcdError(Code.failedPrecondition, "role is not granted to the user");
    case "deleteRole":
      return change.role === "root" ? invalidAuthManagementError() : null;
    case "grantPermission":
      return isBuiltIn(change.role) ? null : invalidAuthManagementError();
    case "revokePermission":
      return etcdError(Code.failedPrecondition, "permission is not granted to the role");
    default:
      return null;
  }
}
