import type { Clock } from "../ports/clock.ts";
import type { AnyApplication } from "./application.ts";
import { HostedApplication } from "./hosted-application.ts";

/**
 * For each application, a promise that settles when its latest {@link borrowApplication} call has
 * ended.
 */
const lastBorrows = new WeakMap<AnyApplication, Promise<unknown>>();

/** Returns a copy of the whole state of an application that no running member is using. */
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
 * Loads copies of `chunks`, so the caller keeps the originals. This works even if the application
 * has failed before.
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
 * Lets `work` use the application of a node that is not a member, and then puts the application's
 * state back. Calls are serialized, because a recovery and a restore may need the application at
 * the same time.
 */
export function borrowApplication(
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
  const borrow = (lastBorrows.get(application) ?? Promise.resolve()).then(run, run);
  lastBorrows.set(application, borrow);
  return borrow;
}
