import { inspect, types } from "node:util";
import { isErrorLike } from "@quorate/wire/text";
import type { QueryHandler } from "../../ports/application.ts";

/** An answer, null if there is none yet, or why the query failed. */
export type QueryResult =
  | { readonly answer: Uint8Array | null }
  | { readonly code: "invalid" | "stopping"; readonly message?: string };

export function answersQueries(application: object): application is QueryHandler {
  return (application as Partial<QueryHandler>).answersQueries === true;
}

/**
 * Calls the application's `query`. A query changes nothing, so a failure is returned to the caller
 * and does not stop the member. The caller must not reuse the `query` buffer.
 */
export function runQuery(application: object, query: Uint8Array): QueryResult {
  if (!answersQueries(application)) {
    const message =
      "the application answers no queries: it needs answersQueries: true and a method query()";
    return { code: "invalid", message };
  }
  try {
    const answer: unknown = application.query(query) ?? null;
    if (answer === null) return { answer };
    if (types.isUint8Array(answer)) return { answer: new Uint8Array(answer) };
    if (!types.isPromise(answer)) return failure("returned neither a Uint8Array nor null");
    // Ignore the promise's rejection, which would otherwise be unhandled and end the process.
    answer.catch(() => undefined);
    return failure("returned a promise, but must be synchronous");
  } catch (thrown) {
    return failure(`threw ${describeThrown(thrown)}`);
  }
}

function failure(what: string): QueryResult {
  return { code: "invalid", message: `the application's query() ${what}` };
}

function describeThrown(thrown: unknown): string {
  try {
    return isErrorLike(thrown) ? String(thrown) : inspect(thrown, { depth: 0 });
  } catch {
    return "a value that cannot be printed";
  }
}
