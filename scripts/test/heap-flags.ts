/**
 * Other tests keep the cores busy, so parallel garbage collection would mostly wait for its own
 * threads, and take a third of the CPU time. A process holds all sources, which makes each full
 * collection expensive, so its heap starts large.
 */
export const HEAP_FLAGS: readonly string[] = [
  "--single-threaded-gc",
  "--min-semi-space-size=32",
  "--initial-old-space-size=512",
  "--external-memory-accounted-in-global-limit",
];
