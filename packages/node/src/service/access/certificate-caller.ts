import type { Identity, Principal } from "@quorate/wire";
import { issueTimeOf } from "@quorate/wire";
import type { AccessState } from "../../kv/access/access-state.ts";
import type { UnrecordedCredential } from "../../kv/access/restored-access.ts";
import type { Caller } from "../request-context.ts";

/**
 * Creates the caller for a user certificate that the cluster key issued. Whether the certificate
 * must be registered in the store depends on the user, which a node that has just joined may learn
 * only after the client has connected. So the principal is resolved lazily.
 */
export function certificateCaller(
  connection: Omit<Caller, "principal">,
  { name, serial, validFromMs }: Identity,
  store: { readonly access: AccessState },
): Caller {
  const recorded: Principal = { kind: "user", name, credential: { kind: "certificate", serial } };
  const issuedAtMs = issueTimeOf(serial, validFromMs);
  if (issuedAtMs === null) return { ...connection, principal: recorded };
  const credential: UnrecordedCredential = { kind: "externalCertificate", serial, issuedAtMs };
  const candidates: Principal[] = [recorded, { kind: "user", name, credential }];
  const findValid = (): Principal | undefined =>
    candidates.find((one) => store.access.rightsOf(one) !== null);
  let principal = findValid();
  if (principal !== undefined) return { ...connection, principal };
  return {
    ...connection,
    get principal(): Principal {
      return (principal ??= findValid()) ?? recorded;
    },
  };
}
