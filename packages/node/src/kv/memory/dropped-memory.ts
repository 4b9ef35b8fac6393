import { constants, PerformanceObserver } from "node:perf_hooks";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Dropped memory beyond this size triggers a garbage collection. */
const DROPPED_MAX_BYTES = 32 * 1024 * 1024;
/**
 * A collection is forced after this long. The process is then allocating little, so the pause
 * delays few requests.
 */
const FORCE_AFTER_MS = 1000;

const MARKING_BEGINS = constants.NODE_PERFORMANCE_GC_INCREMENTAL;
const FULL_COLLECTION = constants.NODE_PERFORMANCE_GC_MAJOR;

let mayCollect = false;
let droppedBytes = 0;
let isCollecting = false;
let collectNow: (() => void) | null = null;

/**
 * Lets the store trigger garbage collections. That changes V8's flags and pauses the whole process,
 * so only the daemon calls it.
 */
export function takeOverCollections(): void {
  mayCollect = true;
}

/**
 * Allocates memory for values. Without {@link takeOverCollections} it is unshared, so V8 frees it
 * on its own.
 */
export function allocateSlab(bytes: number): ArrayBufferLike {
  return mayCollect ? new SharedArrayBuffer(bytes) : new ArrayBuffer(bytes);
}

/**
 * Reports memory that will be unreferenced by the end of this event loop iteration. V8 does not
 * count SharedArrayBuffers as heap growth, which spares a growing store many collections. But
 * unreferenced buffers then trigger no collection either, so this function requests one from time
 * to time.
 */
export function noteDropped(bytes: number): void {
  if (!mayCollect) return;
  droppedBytes += bytes;
  if (droppedBytes < DROPPED_MAX_BYTES || isCollecting) return;
  droppedBytes = 0;
  isCollecting = true;
  collectInSteps(() => {
    isCollecting = false;
    noteDropped(0);
  });
}

/**
 * Forces a garbage collection, to free unreferenced memory before a whole store is loaded. This
 * pauses the process, so avoid it in a member that is serving requests.
 */
export function collectDropped(): void {
  if (!mayCollect) return;
  collectNow ??= findCollector();
  collectNow();
}

/**
 * A forced collection stops a busy node for 30 to 70 ms. V8's own collection marks concurrently,
 * and starts once the heap has grown by a percentage of its limit. This sets that trigger to 1 %
 * until a collection has finished.
 *
 * A collection already in progress does not count: it keeps what it has marked, and the next one
 * would not start until as much memory had been allocated again.
 */
function collectInSteps(done: () => void): void {
  const end = (): void => {
    setFlagsFromString("--incremental-marking-soft-trigger=0");
    observer.disconnect();
    clearTimeout(timer);
    done();
  };
  const requestedMs = performance.now();
  let hasBegun = false;
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const kind = entry.startTime < requestedMs ? null : kindOf(entry);
      if (kind === FULL_COLLECTION && hasBegun) return end();
      // If a collection was in progress, the next one counts.
      if (kind === MARKING_BEGINS || kind === FULL_COLLECTION) hasBegun = true;
    }
  });
  const timer = setTimeout(() => {
    collectDropped();
    end();
  }, FORCE_AFTER_MS).unref();
  observer.observe({ entryTypes: ["gc"] });
  setFlagsFromString("--incremental-marking-soft-trigger=1");
}

function kindOf(entry: object): number {
  const { detail } = entry as { readonly detail: { readonly kind: number } };
  return detail.kind;
}

function findCollector(): () => void {
  setFlagsFromString("--expose-gc");
  return runInNewContext("gc") as () => void;
}
