import type { Hello } from "@quorate/wire";
import type { PeerBoot } from "./peer-admission.ts";

/**
 * Whether the sender of `hello` is the peer recorded in `known`: the same data directory, and the
 * same process or a later one. False if it runs on an older state or a copy of that directory. True
 * if nothing is recorded yet.
 */
export function isSameServer(hello: Hello, known: PeerBoot | null): boolean {
  if (known === null) return true;
  if (hello.incarnation !== known.incarnation) return false;
  // Older releases send no boot number. Their boot id changes at each start, so it is not compared.
  if (hello.bootNumber === null) return known.bootNumber === 0;
  if (hello.bootNumber !== known.bootNumber) return hello.bootNumber > known.bootNumber;
  return hello.bootId === known.bootId;
}
