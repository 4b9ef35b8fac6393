/* Principals and changes as MessagePack, for log entries. They have the layout of the requests. */
import type { AccessChange, Principal } from "../access.ts";
import { asChange, asPrincipal, changeFields, principalFields } from "./access.ts";
import { unpackFields } from "./body-reader.ts";
import { packValue } from "./body-writer.ts";
import { asArray } from "./checks.ts";

export function encodePrincipals(principals: readonly Principal[]): Uint8Array {
  return packValue(principals.map(principalFields));
}

/** @throws DecodeError if `data` is not an encoded list of principals. */
export function decodePrincipals(data: Uint8Array): Principal[] {
  return asArray(unpackFields(data), "principals", asPrincipal);
}

export function encodeAccessChanges(changes: readonly AccessChange[]): Uint8Array {
  return packValue([changes.map(changeFields)]);
}

/** @throws DecodeError if `data` is not an encoded list of changes. */
export function decodeAccessChanges(data: Uint8Array): AccessChange[] {
  return asArray(unpackFields(data)[0], "changes", asChange);
}
