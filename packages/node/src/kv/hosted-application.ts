import { hash } from "node:crypto";
import { inspect, types } from "node:util";
import type { ApplicationErrorCode } from "./application-error.ts";
import { ApplicationError } from "./application-error.ts";
import type { Application, CommandContext } from "./application.ts";

/**
 * The store's only access to an application. It shares no memory with the application, validates
 * what the application returns, and never calls it again after a failure.
 *
 * Every method throws {@link ApplicationError}.
 */
export class HostedApplication {
  /** The size of its state when that was last saved or loaded. */
  savedBytes = 0;
  readonly #application: Application;
  #failure: ApplicationError | null = null;
  /** Null if the state has changed since it was computed. */
  #hash: string | null = null;

  constructor(application: Application) {
    this.#application = application;
  }

  get hashVersion(): number {
    return this.#application.hashVersion ?? 0;
  }

  get hasHash(): boolean {
    return this.#application.hash !== undefined;
  }

  /**
   * Returns null if the reply is not bytes. The command ran to completion, so only its sender is
   * affected.
   */
  apply(command: Uint8Array, context: CommandContext): Uint8Array | null {
    this.#hash = null;
    // The command is a view of the log entry, which is still to be stored and sent to followers.
    const reply = this.#call("apply", () => this.#application.apply(ownBuffer(command), context));
    return types.isUint8Array(reply) ? new Uint8Array(reply) : null;
  }

  save(): Uint8Array {
    const state = this.#call("save", () => this.#application.save());
    // Copy it: a snapshot is written over many event loop iterations, while further commands are
    // applied.
    if (types.isUint8Array(state)) {
      this.savedBytes = state.length;
      return new Uint8Array(state);
    }
    throw this.#fail("save", `returned ${describe(state)} instead of a Uint8Array`);
  }

  load(state: Uint8Array): void {
    this.#hash = null;
    this.savedBytes = state.length;
    this.#call("load", () => this.#application.load(ownBuffer(state)));
  }

  /** 16 hexadecimal digits, after `N:` with a `hashVersion`. Null without a `hash` method. */
  hash(): string | null {
    if (!this.hasHash) return null;
    this.#hash ??= (this.hashVersion === 0 ? "" : `${this.hashVersion}:`) + this.#computeHash();
    return this.#hash;
  }

  #computeHash(): string {
    const value = this.#call("hash", () => this.#application.hash?.());
    if (typeof value === "string" || types.isUint8Array(value)) return shortHash(value);
    throw this.#fail("hash", `returned ${describe(value)} instead of a Uint8Array or a string`);
  }

  #call(method: ApplicationErrorCode, call: () => unknown): unknown {
    if (this.#failure !== null) throw this.#failure;
    let result: unknown;
    try {
      result = call();
    } catch (cause) {
      throw this.#fail(method, `threw ${describe(cause)}`, { cause });
    }
    if (!types.isPromise(result)) return result;
    // The failure is reported once, not a second time as an unhandled rejection.
    result.catch(() => undefined);
    throw this.#fail(method, "returned a promise, but must be synchronous");
  }

  #fail(method: ApplicationErrorCode, what: string, options?: ErrorOptions): ApplicationError {
    this.#failure = new ApplicationError(method, `the application's ${method}() ${what}`, options);
    return this.#failure;
  }
}

/** 16 hexadecimal digits, the length of the store's own hash. */
export function shortHash(value: Uint8Array | string): string {
  return hash("sha256", value).slice(0, 16);
}

/** Unlike `Buffer.from(bytes)` never a slice of Node's pool, so `.buffer` holds exactly these bytes. */
function ownBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(new Uint8Array(bytes).buffer);
}

function describe(value: unknown): string {
  if (value instanceof Error) return `${value.name}: ${value.message}`;
  return inspect(value, { depth: 0, maxArrayLength: 4, maxStringLength: 80 });
}
