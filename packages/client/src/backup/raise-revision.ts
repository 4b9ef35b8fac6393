import { callRequest } from "../connection/call-request.ts";
import { callsOf } from "./read-entries.ts";

/**
 * Moves a store without keys to `revision`, for `quorate import`. Resolves with the store's
 * revision, which may be lower if the store has keys.
 */
export function raiseRevision(client: object, revision: number): Promise<number> {
  const calls = callsOf(client);
  return calls.write(0, { timeoutMs: calls.timeoutMs, signal: null }, (session) =>
    callRequest("RaiseRevision", {
      operationName: "revision change",
      fields: () => ({ revision, session: session() }),
      extractResult: (reply) => {
        calls.noteRevision(reply.revision);
        return reply.revision;
      },
    }),
  );
}
