import type { Clock } from "../../ports/clock.ts";
import type { AnyApplication } from "../../ports/application.ts";
import { HostedApplication } from "./hosted-application.ts";

/**
 * For each application, a promise that settles when its latest {@link preservingApplicationState}
 * call has ended.
 */
const lastQueuedCalls = new WeakMap<AnyApplication, Promise<unknown>>();

/**
 * Returns a copy of the whole state of an application (a user-defined state machine). No running
 * member may be using the application.
 */
export async function saveCopy(application: AnyApplication, clock: Clock): Promise<Uint8Array[]> {
  const hosted = new HostedApplication(application);
  const chunks: Uint8Array[] = [];
  try {
    for (const save = hosted.save(); !save.isEnded;) {
      await save.fill(clock);
      for (let chunk; (chunk = save.take()) !== null;) chunks.push(chunk.slice());
    }
    return chunks;
  } finally {
    await hosted.close();
  }
}

/**
 * Replaces the application's state with the one saved in `chunks`. The application gets copies of
 * the chunks, so the caller can reuse them. This works even if an earlier call into the application
 * failed.
 */
export function loadCopy(
  application: AnyApplication,
  chunks: Iterable<Uint8Array>,
  clock: Clock,
): Promise<void> {
  function* copies(): Iterable<Uint8Array> {
    for (const chunk of chunks) yield Buffer.from(new Uint8Array(chunk).buffer);
  }
  return new HostedApplication(application).load(copies(), clock);
}

/**
 * Saves the application's state, runs `work`, which may overwrite it, and then restores the saved
 * state. Use it only while the node is not running as a member. Calls are serialized, because a
 * recovery and a restore may need the application at the same time.
 */
export function preservingApplicationState(
  application: AnyApplication,
  clock: Clock,
  work: () => Promise<void>,
): Promise<void> {
  const run = async (): Promise<void> => {
    const savedState = await saveCopy(application, clock);
    try {
      await work();
    } finally {
      await loadCopy(application, savedState, clock);
    }
  };
  const queuedCall = (lastQueuedCalls.get(application) ?? Promise.resolve()).then(run, run);
  lastQueuedCalls.set(application, queuedCall);
  return queuedCall;
}
