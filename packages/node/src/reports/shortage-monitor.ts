import type { Shortage } from "../storage/index.ts";
import type { EventDraft } from "./event-text.ts";

/**
 * Emits one event when storage starts to wait for an exhausted resource, and one when it resumes.
 */
export class ShortageMonitor {
  readonly #shortage: () => Shortage | null;
  readonly #emit: (draft: EventDraft) => void;
  #reported: string | null = null;

  constructor(shortage: () => Shortage | null, emit: (draft: EventDraft) => void) {
    this.#shortage = shortage;
    this.#emit = emit;
  }

  /** Cheap enough to call after every step. */
  check(): void {
    const shortage = this.#shortage();
    const what = shortage?.what ?? null;
    if (what === this.#reported) return;
    this.#reported = what;
    this.#emit({
      kind: "persistSlow",
      severity: shortage === null ? "good" : "warning",
      text:
        shortage === null
          ? "resumed writing: the exhausted resource is available again"
          : `cannot write: ${shortage.what}. ${shortage.remedy}; the node then resumes by itself`,
      details: { shortage: what },
    });
  }
}
