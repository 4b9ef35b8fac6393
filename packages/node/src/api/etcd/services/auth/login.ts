/* The methods of the Auth service that turn authentication on and off, and log in. */
import { Code } from "@quorate/wire/etcd";
import { PASSWORD_NEEDS_TLS } from "../../../../service/access/policy.ts";
import type { Refusal } from "../../../../service/refusal.ts";
import type { Caller } from "../../../../service/request-context.ts";
import type { Backend } from "../../backend.ts";
import { etcdError, LOGIN_FAILED, RefusedError } from "../../errors.ts";
import type { Handler, Handlers } from "../../rpc.ts";
import { changeAccess, passwordNeedsTlsError, requireRoot } from "./changes.ts";
import { catchUp } from "../catch-up.ts";

const READ_ACCESS_REQUEST = { type: "ReadAccess", requestId: 0 } as const;

export function loginHandlers(
  backend: Backend,
): Handlers<"AuthEnable" | "AuthDisable" | "AuthStatus" | "Authenticate"> {
  return {
    AuthEnable: async (_request, call) => {
      await requireRoot(backend, call);
      const { isAuthEnabled, users } = await backend.send(READ_ACCESS_REQUEST, call);
      // Require a root user, as etcd does. Without one, an etcd client would lock itself out,
      // although an admin with the cluster key would still have access.
      const root = users.find(({ name }) => name === "root");
      if (!isAuthEnabled && root?.roles.includes("root") !== true) {
        const problem = root === undefined ? "does not exist" : "does not have root role";
        throw etcdError(Code.failedPrecondition, `root user ${problem}`);
      }
      return await changeAccess(backend, call, { kind: "enableAuth" });
    },
    AuthDisable: (_request, call) => changeAccess(backend, call, { kind: "disableAuth" }),
    AuthStatus: async (_request, call) => {
      try {
        const { isAuthEnabled, accessRevision } = await backend.send(READ_ACCESS_REQUEST, call);
        return { header: backend.header(), enabled: isAuthEnabled, authRevision: accessRevision };
      } catch (error) {
        // Tell an unauthenticated caller that authentication is enabled. That leaks nothing,
        // because the error would reveal it too.
        if (!(error instanceof RefusedError) || error.refusal.code !== "unauthenticated") {
          throw error;
        }
        return { header: backend.header(), enabled: true };
      }
    },
    Authenticate: authenticate(backend),
  };
}

/**
 * Handles a login. The call's token is ignored, because clients send their expired token with the
 * login.
 */
function authenticate(backend: Backend): Handler<"Authenticate"> {
  const { service } = backend.parts;
  const { access } = service;
  return async ({ name: user, password }, { connection }) => {
    const request = { type: "Authenticate", requestId: 0, user, password } as const;
    const { address, isEncrypted } = connection;
    const anonymous = access.identify({ name: "etcd", address, isEncrypted }, null);
    const refusal = access.policy.authorize(request, anonymous);
    if (refusal !== null && refusal !== PASSWORD_NEEDS_TLS) {
      throw new RefusedError(service.refuse(0, access.deny(request.type, anonymous, refusal)));
    }
    if (!access.policy.isAuthEnabled) await catchUp(backend);
    // Keep this exact message: etcd clients recognize it, and then continue without a token.
    if (!access.policy.isAuthEnabled) {
      throw etcdError(Code.failedPrecondition, "authentication is not enabled");
    }
    if (refusal !== null) throw passwordNeedsTlsError();
    const result = await new Promise<Caller | Refusal>((resolve) => {
      access.logIn(request, anonymous, resolve);
    });
    if ("code" in result) {
      const refused = new RefusedError(service.refuse(0, result));
      if (result.code !== "unauthenticated" && password !== "") throw refused;
      throw LOGIN_FAILED;
    }
    return { header: backend.header(), token: backend.callers.issueLoginToken(connection, result) };
  };
}
