import { constants, PerformanceObserver } from "node:perf_hooks";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** So many bytes may wait for the collector. */
const DROPPED_MAX_BYTES = 32 * 1024 * 1024;
/** A process that has not collected by then allocates little: a pause disturbs few requests there. */
const PATIENCE_MS = 1000;

const MARKING_BEGINS = constants.NODE_PERFORMANCE_GC_INCREMENTAL;
const FULL_COLLECTION = constants.NODE_PERFORMANCE_GC_MAJOR;

let mayCollect = false;
let droppedBytes = 0;
let isCollecting = false;
let collectNow: (() => void) | null = null;

/**
 * Lets the store steer the garbage collector. That changes V8's flags and pauses the whole process, so
 * only the daemon calls it.
 */
export function takeOverCollections(): void {
  mayCollect = true;
}

/** Memory for values. Without {@link takeOverCollections} it is of the kind that V8 frees unasked. */
export function allocateSlab(bytes: number): ArrayBufferLike {
  return mayCollect ? new SharedArrayBuffer(bytes) : new ArrayBuffer(bytes);
}

/**
 * Nobody refers to so much memory any more, or will not by the end of this turn. Shared
 * memory does not count as growth of the heap, which spares a store that is filled its
 * collections; but then nothing gives back what was dropped, unless it is asked for from time to
 * time.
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
 * A forced collection stops a busy node for 30 to 70 ms. V8's own marks beside the program, and begins once
 * the heap has grown by a share of its room: until one has ended, that share is a hundredth.
 *
 * A collection that is under way does not count: it keeps what it has marked, and the next would come only
 * when as much again was allocated.
 */
function collectInSteps(done: () => void): void {
  const end = (): void => {
    setFlagsFromString("--incremental-marking-soft-trigger=0");
    observer.disconnect();
    clearTimeout(timer);
    done();
  };
  const askedMs = performance.now();
  let hasBegun = false;
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const kind = entry.startTime < askedMs ? null : kindOf(entry);
      if (kind === FULL_COLLECTION && hasBegun) return end();
      // After a collection that was under way, the next is ours.
      if (kind === MARKING_BEGINS || kind === FULL_COLLECTION) hasBegun = true;
    }
  });
  const timer = setTimeout(() => {
    collectNow ??= findCollector();
    collectNow();
    end();
  }, PATIENCE_MS).unref();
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
