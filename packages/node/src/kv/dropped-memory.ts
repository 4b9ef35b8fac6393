import { constants, PerformanceObserver } from "node:perf_hooks";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** So many bytes may wait for the collector. */
const DROPPED_MAX_BYTES = 32 * 1024 * 1024;
/** A process that has not collected by then allocates little: a pause disturbs few requests there. */
const PATIENCE_MS = 1000;

let droppedBytes = 0;
let isCollecting = false;
let collectNow: (() => void) | null = null;

/**
 * Nobody refers to so much memory any more, or will not by the end of this turn. Shared
 * memory does not count as growth of the heap, which spares a store that is filled its
 * collections; but then nothing gives back what was dropped, unless it is asked for from time to
 * time.
 */
export function noteDropped(bytes: number): void {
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
 */
function collectInSteps(done: () => void): void {
  const end = (): void => {
    setFlagsFromString("--incremental-marking-soft-trigger=0");
    observer.disconnect();
    clearTimeout(timer);
    done();
  };
  const observer = new PerformanceObserver((list) => {
    if (list.getEntries().some((entry) => isFullCollection(entry))) end();
  });
  const timer = setTimeout(() => {
    collectNow ??= findCollector();
    collectNow();
    end();
  }, PATIENCE_MS).unref();
  observer.observe({ entryTypes: ["gc"] });
  setFlagsFromString("--incremental-marking-soft-trigger=1");
}

function isFullCollection(entry: object): boolean {
  const { detail } = entry as { readonly detail: { readonly kind: number } };
  return detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}

function findCollector(): () => void {
  setFlagsFromString("--expose-gc");
  return runInNewContext("gc") as () => void;
}
