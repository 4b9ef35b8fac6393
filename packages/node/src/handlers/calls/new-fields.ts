import { type LeanObject, unpackData } from "@quorate/wire";
import type { CallTransaction } from "../object-state/call-transaction.ts";
import { LEAN, type LeanRoot, type Root } from "../object-state/effects.ts";

/**
 * The top-level fields of the module's initial state that no earlier version has declared. Every
 * call sees them, and they are logged with the first command that succeeds.
 */
export class NewFields {
  readonly #encoded: Uint8Array;
  readonly #names: readonly string[];
  /** Decoded only if the state lacks a field, because it may be as large as the state. */
  #forCommands: Root[1] | undefined;
  /** Queries see it through views, which keep them from changing it. */
  #forQueries: LeanObject | undefined;

  constructor(initialState: Uint8Array) {
    this.#encoded = initialState;
    this.#names = [...(unpackData(initialState, LEAN) as LeanObject).keys()] as string[];
  }

  /** Adds them as changes of the call, before its handler runs. */
  addTo(root: LeanRoot, transaction: CallTransaction, isQuery: boolean): void {
    const [declaredNames, state] = root;
    for (const name of this.#names) {
      // A declared field that a command has deleted must not come back.
      if (declaredNames.includes(name)) continue;
      const view = transaction.view(root) as Root;
      view[0].push(name);
      if (state.has(name)) continue;
      if (isQuery) {
        this.#forQueries ??= unpackData(this.#encoded, LEAN) as LeanObject;
        view[1][name] = transaction.view(this.#forQueries.get(name));
      } else {
        this.#forCommands ??= unpackData(this.#encoded) as Root[1];
        view[1][name] = this.#forCommands[name];
      }
    }
  }
}
