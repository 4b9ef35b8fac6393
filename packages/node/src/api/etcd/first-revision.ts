import type { MethodName } from "@quorate/wire/etcd";
import { Code, EtcdError, METHODS } from "@quorate/wire/etcd";
import { pacedMs } from "@quorate/wire";
import type { NodeParts } from "./node-parts.ts";
import type { Call, Handlers } from "./rpc.ts";

const POLL_MS = 10;
/**
 * How long a call waits for the store to reach revision 1. Getting there takes an election and two
 * committed entries. The limit is below etcdctl's timeout, so that etcdctl prints our error rather
 * than timing out.
 */
const WAIT_MAX_MS = 4000;

const NOT_READY_MESSAGE =
  "quorate: the store is not ready for etcd's clients: that needs a leader, and every member up " +
  "once with a version that supports this API";

type Dependencies = Pick<NodeParts, "clock" | "isSlowMode"> & {
  readonly store: { readonly revision: number };
};
type AnyHandler = (...parameters: unknown[]) => Promise<unknown>;

/**
 * Delays every call while the store is at revision 0, because etcd's clients read 0 as "no
 * revision". The leader moves an empty store to revision 1 as soon as it learns that a member
 * serves the etcd API.
 */
export function delayUntilFirstRevision(
  dependencies: Dependencies,
  handlers: Partial<Handlers>,
): Partial<Handlers> {
  const entries = Object.entries(handlers as Record<string, AnyHandler>).map(([name, handler]) => {
    const callIndex = METHODS[name as MethodName].kind === "bidirectional" ? 0 : 1;
    const gated: AnyHandler = (...parameters) =>
      dependencies.store.revision > 0
        ? handler(...parameters)
        : awaitFirstRevision(dependencies, parameters[callIndex] as Call).then(() =>
            handler(...parameters),
          );
    return [name, gated];
  });
  return Object.fromEntries(entries) as Partial<Handlers>;
}

/**
 * Waits until the store has left revision 0. `pacedMs` lengthens the timeout if the cluster runs in
 * slow motion (the setting `slow`).
 */
async function awaitFirstRevision(
  { store, clock, isSlowMode }: Dependencies,
  call: Call,
): Promise<void> {
  const endMs = clock.nowMs() + pacedMs(WAIT_MAX_MS, isSlowMode);
  while (store.revision === 0) {
    if (call.isEnded || clock.nowMs() >= endMs) {
      throw new EtcdError(Code.unavailable, NOT_READY_MESSAGE);
    }
    await new Promise<void>((resolve) => void clock.after(POLL_MS, resolve));
  }
}
