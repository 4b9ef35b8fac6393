/* What a command's TTL becomes while an upgrade holds a data format below 16. */
import type { Lifetime, TtlOption } from "../../kv/machine/key-writes.ts";
import type { DraftTerms } from "../messages/call-batch.ts";
import { AFTER_UPGRADE } from "./key-view.ts";

export const KEEPS_AFTER_UPGRADE =
  "keepTtl needs data format 16: upgrade every member, and run quorate finish-upgrade";

/** The store makes a shared lease of it. */
export function heldLifetime(option: TtlOption, draft: DraftTerms | undefined): Lifetime {
  if (option === "keep") throw new RangeError(KEEPS_AFTER_UPGRADE);
  if (draft?.mayUseLeases === false) throw new RangeError(AFTER_UPGRADE);
  return { ttlMs: option };
}
