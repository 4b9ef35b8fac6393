import { types } from "node:util";
import type { Application } from "../kv/application.ts";
import { HostedApplication } from "../kv/hosted-application.ts";

const REQUIRED_METHODS = ["apply", "save", "load"] as const;

const inUse = new WeakSet<Application>();
/** The state that each object had before its first node started. Null: it could not be saved. */
const initialStates = new WeakMap<Application, Uint8Array | null>();

/**
 * Reserves `application` for one node and returns the function that releases it. A node replays its log
 * at every start, so an object that an earlier node has used is first reset to its initial state.
 *
 * @throws TypeError when it is not a valid application, is in use, or cannot be reset.
 * @throws ApplicationError when the reset fails.
 */
export function claimApplication(application: Application): () => void {
  validate(application);
  if (inUse.has(application)) {
    throw new TypeError(
      "this application object is in use by a running node: give each node its own",
    );
  }
  const initialState = initialStates.get(application);
  if (initialState === null) {
    throw new TypeError(
      "this application object was used before and cannot be reset: pass a new one",
    );
  }
  if (initialState === undefined) initialStates.set(application, trySave(application));
  else new HostedApplication(application).load(initialState);
  inUse.add(application);
  return () => inUse.delete(application);
}

/** Returns a claimed application to its initial state, for another start of the same node. */
export function resetApplication(application: Application): void {
  inUse.delete(application);
  claimApplication(application);
}

/** @throws TypeError */
export function validate(application: Application): void {
  const methods = (application ?? {}) as Partial<Record<keyof Application, unknown>>;
  const optional = methods.hash === undefined ? [] : (["hash"] as const);
  for (const name of [...REQUIRED_METHODS, ...optional]) {
    const method = methods[name];
    if (typeof method !== "function") throw new TypeError(`application.${name} must be a function`);
    if (types.isAsyncFunction(method) || types.isGeneratorFunction(method)) {
      throw new TypeError(`application.${name} must be synchronous`);
    }
  }
  const { hashVersion = 0 } = application;
  if (!Number.isInteger(hashVersion) || hashVersion < 0 || hashVersion > 31) {
    throw new TypeError("application.hashVersion must be a whole number from 0 to 31");
  }
}

/** A failing `save` does not prevent the first start, because no snapshot is due yet. */
function trySave(application: Application): Uint8Array | null {
  try {
    return new HostedApplication(application).save();
  } catch {
    return null;
  }
}
