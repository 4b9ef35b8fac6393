/* What a command's TTL becomes while an upgrade holds data format 15. */
import type { Lifetime, TtlOption } from "../../kv/machine/key-writes.ts";

export const KEEPS_AFTER_UPGRADE =
  "keepTtl needs data format 16: upgrade every member, and run quorate finish-upgrade";

/** The store makes a shared lease of it. */
export function heldLifetime(option: TtlOption): Lifetime {
  if (option === "keep") throw new RangeError(KEEPS_AFTER_UPGRADE);
  return { ttlMs: option };
}
