import type { NodeId } from "@quorate/wire";
import type { ConnectionError } from "@quorate/wire/net";
import { type AnswerError, type Attempt, describeAttempt } from "../runtime/request-error.ts";

/**
 * Records a request's failed attempts. It keeps only the newest failure for each endpoint, so it
 * stays small however often the request is retried.
 */
export class AttemptLog {
  /** Null until something fails, which most requests never do. */
  #attempts: Map<string, Attempt> | null = null;

  add(endpoint: string, nodeId: NodeId | null, error: ConnectionError | AnswerError): void {
    this.#set({ endpoint, nodeId, error });
  }

  has(endpoint: string): boolean {
    return this.#attempts?.has(endpoint) ?? false;
  }

  /** Adds the attempts of `newer`, replacing those for the same endpoints. */
  merge(newer: Iterable<Attempt>): void {
    for (const attempt of newer) this.#set(attempt);
  }

  clear(): void {
    this.#attempts = null;
  }

  list(): Attempt[] {
    return this.#attempts === null ? [] : [...this.#attempts.values()];
  }

  #set(attempt: Attempt): void {
    this.#attempts ??= new Map();
    this.#attempts.set(attempt.endpoint, attempt);
  }
}

export function describeAttempts(log: AttemptLog): string {
  const attempts = log.list().map((attempt) => describeAttempt(attempt));
  return attempts.length === 0 ? "no endpoint was tried" : attempts.join("; ");
}
