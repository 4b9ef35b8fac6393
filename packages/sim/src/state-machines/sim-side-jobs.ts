import type { Listing, ListingJob } from "@quorate/node/internal/handlers/messages/side-jobs";
import { mergeState } from "@quorate/node/internal/handlers/object-state/effects";
import { buildListing } from "@quorate/node/internal/handlers/side-thread/listing";
import type { EncodedState } from "@quorate/node/internal/kv/machine/encoded-state";
import type { BootContext } from "../machine/node-settings.ts";

const JOB_MEAN_MS = 50;

/** The node's side thread, in virtual time. */
export class SimSideJobs {
  readonly #boot: BootContext;
  #isClosed = false;

  constructor(boot: BootContext) {
    this.#boot = boot;
  }

  merge(state: EncodedState, done: (image: Uint8Array) => void): void {
    this.#later(() => {
      this.#boot.world.coverage.add("journalsCompacted");
      done(mergeState(state));
    });
  }

  list(job: ListingJob, done: (listing: Listing) => void): void {
    this.#later(() => done(buildListing(job)));
  }

  close(): void {
    this.#isClosed = true;
  }

  #later(deliver: () => void): void {
    const { clock, random } = this.#boot;
    clock.after(random.exponential(JOB_MEAN_MS), () => {
      if (!this.#isClosed) deliver();
    });
  }
}
