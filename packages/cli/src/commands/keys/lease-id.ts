import type { LeaseId } from "@quorate/wire/client";

import { CommandError } from "../../shell/errors.ts";

const LEASE_ID = /^(?:0x)?0*(?<id>[1-9a-f][\da-f]{0,15})$/u;

/** Reads a lease's id: hexadecimal digits, with the zeros that etcdctl prints before them or without. */
export function leaseIdArgument(text: string): LeaseId {
  const id = LEASE_ID.exec(text.trim().toLowerCase())?.groups?.["id"];
  if (id !== undefined) return id;
  throw new CommandError("usage", `"${text}" is not a lease`, {
    why: ["a lease is 1 to 16 hexadecimal digits, as lease grant prints them"],
    try: ["quorate lease list"],
  });
}
