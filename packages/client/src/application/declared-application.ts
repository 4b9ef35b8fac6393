import { createHash } from "node:crypto";
import {
  encodeTypedReply,
  isScalar,
  packData,
  readCallInput,
  readCallName,
  unpackData,
} from "@quorate/wire";
import { type Check, isThenable, reasonOf } from "../recipes/decoder.ts";
import type { HandlerContext, TypedApplication } from "./application-types.ts";
import { RefusalError } from "./refusal-error.ts";
import { StateTransaction } from "./state-transaction.ts";

export interface Handler {
  readonly check: Check<unknown>;
  readonly run: (state: unknown, input: unknown, context?: HandlerContext) => unknown;
}

export interface Declaration {
  readonly initialState: Uint8Array;
  readonly hashVersion: number;
  readonly command: ReadonlyMap<string, Handler>;
  readonly query: ReadonlyMap<string, Handler>;
}

type State = Record<string, unknown>;

const INPUT_MAX_DEPTH = 64;
const INPUT_MAX_VALUES = 1_000_000;
const REASON_MAX_UNITS = 1000;

/** Runs a declaration's handlers on one member. No call throws, whatever its bytes or its handler do. */
export class DeclaredApplication implements TypedApplication {
  readonly answersQueries = true;
  readonly hashVersion: number;
  readonly #declaration: Declaration;
  readonly #declaredFields: readonly string[];
  #state: State;

  constructor(declaration: Declaration) {
    this.hashVersion = declaration.hashVersion;
    this.#declaration = declaration;
    this.#state = unpackData(declaration.initialState) as State;
    this.#declaredFields = Object.keys(this.#state);
  }

  apply(command: Uint8Array, context?: HandlerContext): Uint8Array {
    return this.#call("command", command, context ?? { index: 0, timeMs: 0 }) as Uint8Array;
  }

  query(query: Uint8Array): Uint8Array | null {
    return this.#call("query", query);
  }

  save(): Uint8Array {
    return packData([this.#declaredFields, this.#state], { isChecked: true });
  }

  load(bytes: Uint8Array): void {
    const [savedFields, state] = readSnapshot(bytes);
    this.#state = state;
    if (this.#declaredFields.every((field) => savedFields.includes(field))) return;
    // A member that replays the whole log has this version's new fields, in their declared places.
    const initial = Object.entries(unpackData(this.#declaration.initialState) as State);
    const kept = initial.filter(([key]) => Object.hasOwn(state, key) || !savedFields.includes(key));
    const merged = { ...Object.fromEntries(kept), ...state };
    // In place, because the state may refer to itself.
    for (const key of Object.keys(state)) Reflect.deleteProperty(state, key);
    Object.defineProperties(state, Object.getOwnPropertyDescriptors(merged));
  }

  hash(): Uint8Array {
    return createHash("sha256")
      .update(packData(this.#state, { isChecked: true }))
      .digest();
  }

  #call(kind: "command" | "query", call: Uint8Array, context?: HandlerContext): Uint8Array | null {
    const name = readCallName(call);
    const handler = this.#declaration[kind].get(name);
    if (handler === undefined) {
      const known = [...this.#declaration[kind].keys()].join(", ");
      return encodeTypedReply(
        "invalid",
        `unknown ${kind} "${name}"; the application has [${known}]`,
      );
    }
    let input: unknown;
    try {
      input = requireSynchronous("schema", handler.check(limitInput(readCallInput(call, name))));
    } catch (error) {
      return errorReply("invalid", `the argument of ${name} is not valid`, error);
    }
    const transaction = new StateTransaction(kind);
    try {
      const result = requireSynchronous(
        "handler",
        handler.run(transaction.view(this.#state), input, context),
      );
      transaction.finish();
      if (kind === "query" && (result === undefined || result === null)) return null;
      const reply = encodeTypedReply("ok", result, { originals: transaction.originals });
      transaction.commit();
      return reply;
    } catch (error) {
      transaction.rollBack();
      return errorReply("failed", `the ${kind} ${name} failed, and changed nothing`, error);
    }
  }
}

function readSnapshot(bytes: Uint8Array): [fields: string[], state: State] {
  try {
    return unpackData(bytes) as [string[], State];
  } catch (cause) {
    throw new Error("the snapshot was not saved by a typed application", { cause });
  }
}

function errorReply(status: "invalid" | "failed", summary: string, error: unknown): Uint8Array {
  try {
    return error instanceof RefusalError
      ? encodeTypedReply("refused", [error.refusal, error.message])
      : encodeTypedReply(status, `${summary}: ${reasonOf(error).slice(0, REASON_MAX_UNITS)}`);
  } catch {
    // Anything can be thrown, including a value that has no text.
    return encodeTypedReply(status, summary);
  }
}

function requireSynchronous(what: string, result: unknown): unknown {
  if (!isThenable(result)) return result;
  // An unhandled rejection would end the process.
  Promise.resolve(result).catch(() => undefined);
  throw new TypeError(`its ${what} returned a promise, but must be synchronous`);
}

/**
 * Schemas recurse. Deep input could overflow the stack on some members only, and shared references could
 * make a few bytes take for ever.
 */
function limitInput(input: unknown): unknown {
  let count = 0;
  const visit = (value: unknown, depth: number): void => {
    if (++count > INPUT_MAX_VALUES) throw new Error(`it has more than ${INPUT_MAX_VALUES} values`);
    if (isScalar(value) || ArrayBuffer.isView(value)) return;
    if (depth === INPUT_MAX_DEPTH) throw new Error(`it is nested deeper than ${INPUT_MAX_DEPTH}`);
    const isCollection = value instanceof Map || value instanceof Set;
    for (const item of isCollection ? value.values() : Object.values(value as object)) {
      visit(item, depth + 1);
    }
  };
  visit(input, 0);
  return input;
}
