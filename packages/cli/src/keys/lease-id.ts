import type { LeaseId } from "@quorate/client/lib";

import { CommandError } from "../shell/errors.ts";

const LEASE_ID = /^(?:0x)?0*(?<id>[1-9a-f][\da-f]{0,15})$/u;

/** Parses a hexadecimal lease id, with or without etcdctl's leading zeros. */
export function leaseIdArgument(text: string): LeaseId {
  const id = LEASE_ID.exec(text.trim().toLowerCase())?.groups?.["id"];
  if (id !== undefined) return id;
  throw new CommandError("usage", `"${text}" is not a lease id`, {
    why: ["a lease id is 1 to 16 hexadecimal digits, as printed by lease grant"],
    try: ["quorate lease list"],
  });
}
