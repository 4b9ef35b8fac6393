import { constants, PerformanceObserver } from "node:perf_hooks";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** A garbage collection is requested once this much memory has been reported as unreferenced. */
const GC_THRESHOLD_BYTES = 32 * 1024 * 1024;
/**
 * If a requested incremental collection has not finished after this long, a blocking collection is
 * forced. An incremental collection is that slow only when the process allocates little. The node
 * is then mostly idle, so the pause delays few requests.
 */
const FORCE_AFTER_MS = 1000;

const GC_KIND_MARKING_START = constants.NODE_PERFORMANCE_GC_INCREMENTAL;
const GC_KIND_FULL_COLLECTION = constants.NODE_PERFORMANCE_GC_MAJOR;

let isManualGcEnabled = false;
let unreferencedBytes = 0;
let isCollecting = false;
let forceGc: (() => void) | null = null;

/**
 * Lets the store trigger garbage collections. Triggering one changes V8's flags and can pause the
 * whole process. So only the standalone daemon calls this function, and a node embedded in another
 * program does not.
 */
export function enableManualGc(): void {
  isManualGcEnabled = true;
}

/**
 * Allocates memory for values: a SharedArrayBuffer after {@link enableManualGc}, and otherwise
 * an ArrayBuffer, which V8 frees without being prompted.
 */
export function allocateSlab(bytes: number): ArrayBufferLike {
  return isManualGcEnabled ? new SharedArrayBuffer(bytes) : new ArrayBuffer(bytes);
}

/**
 * Reports memory that will be unreferenced by the end of this event loop iteration. Values are kept
 * in SharedArrayBuffers, which V8 does not count as heap growth. The benefit is that a growing
 * store causes fewer collections. The drawback is that unreferenced buffers pile up, so this
 * function requests a collection when there are enough of them.
 */
export function reportUnreferenced(bytes: number): void {
  if (!isManualGcEnabled) return;
  unreferencedBytes += bytes;
  if (unreferencedBytes < GC_THRESHOLD_BYTES || isCollecting) return;
  unreferencedBytes = 0;
  isCollecting = true;
  collectIncrementally(() => {
    isCollecting = false;
    reportUnreferenced(0);
  });
}

/** Frees memory that has just become unreferenced, if it is worth a pause of the process. */
export function freeUnreferencedNow(bytes: number): void {
  if (bytes >= GC_THRESHOLD_BYTES) forceGarbageCollection();
}

/**
 * Forces a garbage collection, to free unreferenced memory before a whole store is loaded. This
 * pauses the process, so avoid it in a member that is serving requests.
 */
export function forceGarbageCollection(): void {
  if (!isManualGcEnabled) return;
  forceGc ??= exposeGcFunction();
  forceGc();
}

/**
 * Prompts V8 to run an incremental collection, because a forced collection stops a busy node for 30
 * to 70 ms. V8 starts an incremental collection once the heap has grown by a threshold, which is a
 * percentage of its limit. This function lowers the threshold to 1% until a collection has
 * finished.
 *
 * A collection that is already running may have marked the unreferenced memory as live, and would
 * then not free it. In that case, the threshold stays low until the following collection has
 * finished too. With the normal threshold, the following collection would not start until much more
 * memory had been allocated.
 */
function collectIncrementally(done: () => void): void {
  const end = (): void => {
    setFlagsFromString("--incremental-marking-soft-trigger=0");
    observer.disconnect();
    clearTimeout(timer);
    done();
  };
  const requestedAtMs = performance.now();
  let shouldEndAfterNextCollection = false;
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const kind = entry.startTime < requestedAtMs ? null : kindOf(entry);
      if (kind === GC_KIND_FULL_COLLECTION && shouldEndAfterNextCollection) return end();
      // A collection that ends before any start was seen was already in progress. Wait for the end
      // of the next collection.
      if (kind === GC_KIND_MARKING_START || kind === GC_KIND_FULL_COLLECTION) {
        shouldEndAfterNextCollection = true;
      }
    }
  });
  const timer = setTimeout(() => {
    forceGarbageCollection();
    end();
  }, FORCE_AFTER_MS).unref();
  observer.observe({ entryTypes: ["gc"] });
  setFlagsFromString("--incremental-marking-soft-trigger=1");
}

function kindOf(entry: object): number {
  const { detail } = entry as { readonly detail: { readonly kind: number } };
  return detail.kind;
}

function exposeGcFunction(): () => void {
  setFlagsFromString("--expose-gc");
  return runInNewContext("gc") as () => void;
}
