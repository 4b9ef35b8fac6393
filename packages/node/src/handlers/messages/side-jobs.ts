/** What the node asks of its side thread, which decodes a state without the module. */
import type { EncodedState } from "../../kv/machine/encoded-state.ts";

export interface ListingJob extends EncodedState {
  readonly subject: "state" | "timers";
  /** A path in the state, or a prefix of the timers' ids. */
  readonly selector: string;
  /** By timer id. */
  readonly lastErrors: ReadonlyMap<string, string>;
}

/**
 * At least one page of text, or why the path leads nowhere. Pages are compressed, because JSON can be
 * many times as large as the encoded state, and the quota allows only for that.
 */
export type Listing = readonly Uint8Array[] | string;

export type SideJob =
  | { readonly kind: "merge"; readonly state: EncodedState }
  | { readonly kind: "listing"; readonly listing: ListingJob };
