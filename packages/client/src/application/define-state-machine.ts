import { types } from "node:util";
import { dataKind, isCallName, isScalar, packData } from "@quorate/wire";
import { type Validator, toValidateFunction } from "../recipes/decoder.ts";
import type {
  ApplicationDefinition,
  CommandOptions,
  StateMachineOptions,
} from "./application-types.ts";
import { type Declaration, DeclaredApplication, type Handler } from "./declared-application.ts";

/**
 * Defines a typed state machine from its initial state, a plain object. Add commands and queries to
 * the result, and export it from the module that the `app` setting names. The leader runs each
 * command and logs what it did, so handlers may be edited, and may use the clock and randomness.
 *
 * - Schemas may use the clock and randomness too, and must return what a state can hold.
 * - Snapshots keep `undefined`, `-0`, `bigint`, the order of keys, and an object that is in two
 *   places. An array may have no gaps, even in passing: use `splice`, not lodash's `pull`.
 * - Handlers see proxies, which `structuredClone` rejects. Reading the `constructor` of a Map or
 *   Set fails the call. Code that does not read it is misled: lodash's `isSet` says false, and the
 *   loose `assert.deepEqual` finds any two Sets equal.
 * - The built-ins are frozen, so a write through `__proto__` or `constructor` fails its call, as
 *   does assigning to a method of an array or a Date.
 * - The state copies what you store when the handler returns, and puts your object back as it was.
 *   A constant that you attach to that object after storing it is not put back.
 * - Bytes are copied for each handler that reads them, and logged whole if one changes.
 * - A new top-level field of `state` is logged with the next command that succeeds, even in a full
 *   state. Until then, queries see its initial value.
 *
 * @throws TypeError if the state cannot be saved to a snapshot and restored unchanged.
 */
export function defineStateMachine<State extends object>(
  state: State,
  options: StateMachineOptions = {},
): ApplicationDefinition<State> {
  const initialState = packData(state);
  if (isScalar(state) || dataKind(state) !== "Object") {
    throw new TypeError("the initial state must be a plain object, such as { count: 0 }");
  }
  const declaration = {
    initialState,
    hashVersion: options.hashVersion ?? 0,
    keyPrefixes: readKeyPrefixes(options),
    command: new Map(),
    query: new Map(),
  };
  return define(declaration) as ApplicationDefinition<State>;
}

function define(declaration: Declaration): unknown {
  const add = (kind: "command" | "query", name: string, args: unknown[]): unknown => {
    const label = `the ${kind} ${JSON.stringify(name)}`;
    if (!isCallName(name)) {
      throw new TypeError(`${label} needs a name of up to 64 letters, digits or _ . : / -`);
    }
    if (declaration[kind].has(name)) throw new TypeError(`${label} is declared twice`);
    // An undefined second argument is more likely a missing handler than missing options.
    const last = args.length > 2 ? (args.at(-1) ?? {}) : args.at(1);
    const hasOptions = kind === "command" && last !== undefined && typeof last !== "function";
    const isAllowedWhenFull = hasOptions && readAllowWhenFull(label, args.pop());
    const run = args.at(-1) as Handler["run"];
    if (typeof run !== "function") throw new TypeError(`${label} needs a handler`);
    if (args.some((one) => types.isAsyncFunction(one) || types.isGeneratorFunction(one))) {
      throw new TypeError(`${label} must be synchronous`);
    }
    const validateInput =
      args.length > 1 ? toValidateFunction(args[0] as Validator<unknown>) : requireNoInput;
    return define({
      ...declaration,
      [kind]: new Map(declaration[kind]).set(name, { validateInput, run, isAllowedWhenFull }),
    });
  };
  return Object.assign(() => new DeclaredApplication(declaration), {
    command: (name: string, ...args: unknown[]) => add("command", name, args),
    query: (name: string, ...args: unknown[]) => add("query", name, args),
  });
}

function readKeyPrefixes({ keyPrefixes = [] }: StateMachineOptions): string[] {
  const given: unknown = keyPrefixes;
  if (!Array.isArray(given) || given.some((one) => typeof one !== "string" || one === "")) {
    throw new TypeError('keyPrefixes must list prefixes that are not empty, as in ["seats/"]');
  }
  if (keyPrefixes.some((prefix) => !prefix.isWellFormed())) {
    throw new TypeError("keyPrefixes must list text without unpaired surrogates");
  }
  return [...keyPrefixes];
}

function readAllowWhenFull(label: string, options: unknown = {}): boolean {
  const { allowWhenFull = false, ...others } = Object(options) as CommandOptions;
  if (isScalar(options) || typeof allowWhenFull !== "boolean" || Object.keys(others).length > 0) {
    throw new TypeError(
      `${label} needs a handler, and after it takes only { allowWhenFull: true }`,
    );
  }
  return allowWhenFull;
}

function requireNoInput(input: unknown): void {
  if (input !== undefined && input !== null) throw new Error("none is expected");
}
