import type { EncodedState } from "./effects.ts";
import type { Batch, BatchResult, ListingJob } from "./handler-runner.ts";

/** A thread either runs a module's handlers, or compacts or lists one state and ends. */
export type ThreadData =
  | { readonly path: string; readonly progress: Int32Array }
  | EncodedState
  | ListingJob;

/**
 * The shared counters in `progress`. `STEP` changes with each call, and `POSITION` is that call's
 * place in its batch. While the thread decodes a state, which has no time limit, it is `DECODING`.
 */
export const STEP = 0;
export const POSITION = 1;
export const DECODING = -1;

/** Calls and results cross as records, because one buffer is copied faster than many. */
export type ToThread = Omit<Batch, "calls"> & { readonly calls: Uint8Array };
export type FromThread =
  | (Omit<Extract<BatchResult, { kind: "ran" }>, "results"> & { readonly results: Uint8Array })
  | Exclude<BatchResult, { kind: "ran" }>
  | "loaded";
