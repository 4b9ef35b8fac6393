import type { Identity, Principal } from "@quorate/wire";
import { issueTimeOf } from "@quorate/wire";
import type { AccessState } from "../../kv/access/access-state.ts";
import type { UnrecordedCredential } from "../../kv/access/restored-access.ts";
import type { Caller } from "../request-context.ts";

/**
 * Creates the caller for a user certificate that was signed with the cluster key.
 * There are two candidate principals. Normally the certificate is registered in the store. But if
 * the cluster was restored from a backup that predates the certificate, it can be valid without a
 * record.
 * A node that has just joined may not know the user yet, and so accept neither candidate. The
 * choice is then retried whenever `principal` is read.
 */
export function certificateCaller(
  connection: Omit<Caller, "principal">,
  { name, serial, validFromMs }: Identity,
  store: { readonly access: AccessState },
): Caller {
  const registeredPrincipal: Principal = {
    kind: "user",
    name,
    credential: { kind: "certificate", serial },
  };
  const issuedAtMs = issueTimeOf(serial, validFromMs);
  if (issuedAtMs === null) return { ...connection, principal: registeredPrincipal };
  const credential: UnrecordedCredential = { kind: "externalCertificate", serial, issuedAtMs };
  const candidates: Principal[] = [registeredPrincipal, { kind: "user", name, credential }];
  const findValid = (): Principal | undefined =>
    candidates.find((one) => store.access.rightsOf(one) !== null);
  let principal = findValid();
  if (principal !== undefined) return { ...connection, principal };
  return {
    ...connection,
    get principal(): Principal {
      return (principal ??= findValid()) ?? registeredPrincipal;
    },
  };
}
