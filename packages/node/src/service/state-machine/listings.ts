import type { ListingReply, ReadListingRequest } from "@quorate/wire";
import type { Listing } from "../../handlers/messages/side-jobs.ts";
import type { Timer } from "../../ports/clock.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import type { Refusal } from "../refusal.ts";

const KEPT_MAX = 4;
/** A reader may be a person with a pager. */
const KEPT_MS = 10 * 60 * 1000;

const NO_MACHINE: Refusal = {
  code: "invalid",
  message:
    "the cluster has no state machine whose state the nodes know: that needs defineStateMachine",
};
const LOST: Refusal = {
  code: "invalid",
  message:
    "the rest of the listing is gone, because the leader has changed or it was read too slowly: ask again",
};

/** Has listings of the state machine built, one at a time, and keeps each until it has been read. */
export class Listings {
  readonly #node: ServiceDependencies;
  readonly #kept = new Map<string, { readonly listing: Listing | Error; readonly expiry: Timer }>();
  #isBuilding = false;
  #isStopped = false;

  constructor(node: ServiceDependencies) {
    this.#node = node;
  }

  /** Call once the store is up to date. */
  read(request: ReadListingRequest): ListingReply | Refusal {
    const { requestId, listingId, pageNumber } = request;
    // A client that has been with another leader meanwhile may have that one's first pages.
    const key = `${this.#node.driver.live.currentTerm} ${listingId}`;
    const reply: ListingReply = {
      type: "ListingReply",
      requestId,
      page: null,
      isLast: false,
      notFound: null,
    };
    const listing = this.#kept.get(key)?.listing;
    if (listing === undefined) return pageNumber > 0 ? LOST : (this.#build(key, request) ?? reply);
    this.#drop(key);
    if (Error.isError(listing)) {
      return {
        code: "invalid",
        message: `the leader could not build the listing: ${listing.message}`,
      };
    }
    if (typeof listing === "string") return { ...reply, isLast: true, notFound: listing };
    const page = listing[pageNumber];
    const isLast = pageNumber >= listing.length - 1;
    if (!isLast) this.#keep(key, listing);
    return page === undefined ? LOST : { ...reply, page, isLast };
  }

  stop(): void {
    this.#isStopped = true;
    for (const key of this.#kept.keys()) this.#drop(key);
  }

  #build(key: string, { subject, selector }: ReadListingRequest): Refusal | null {
    const { stateMachine } = this.#node;
    const journal = stateMachine?.machine.journal ?? null;
    if (stateMachine === null || journal === null) return NO_MACHINE;
    if (this.#isBuilding) return null;
    this.#isBuilding = true;
    const { lastErrors } = stateMachine.activity;
    stateMachine.processes.sideJobs.list(
      { ...journal.state, subject, selector, lastErrors },
      (listing) => {
        this.#isBuilding = false;
        if (!this.#isStopped) this.#keep(key, listing);
      },
    );
    return null;
  }

  #keep(key: string, listing: Listing | Error): void {
    const [oldestKey = ""] = this.#kept.keys();
    if (this.#kept.size === KEPT_MAX) this.#drop(oldestKey);
    this.#kept.set(key, {
      listing,
      expiry: this.#node.clock.after(KEPT_MS, () => this.#drop(key)),
    });
  }

  #drop(key: string): void {
    this.#kept.get(key)?.expiry.cancel();
    this.#kept.delete(key);
  }
}
