import type { Episode } from "./episode.ts";

/** Where episodes come from: a live cluster or a recording. */
export interface EpisodeSource {
  /**
   * The latest one at or before `atMs` (the dashboard's clock); otherwise a sentence that says why
   * there is none.
   */
  find(kind: Episode["kind"], atMs: number): Promise<Episode | string>;
}
