import type { Caller } from "../../service/request-context.ts";
import type { NodeParts } from "./node-parts.ts";
import type { Call, ClientConnection } from "./rpc.ts";

/** Identifies the sender of each call. */
export class Callers {
  readonly #parts: NodeParts;
  readonly #byConnection = new WeakMap<ClientConnection, Caller>();

  constructor(parts: NodeParts) {
    this.#parts = parts;
  }

  /** Returns the same object for the calls of a connection that have the same credentials. */
  of({ connection }: Call): Caller {
    let caller = this.#byConnection.get(connection);
    if (caller === undefined) {
      const { address, isEncrypted, identity } = connection;
      caller = this.#parts.service.access.identify(
        { name: "etcd", address, isEncrypted },
        identity,
      );
      this.#byConnection.set(connection, caller);
    }
    return caller;
  }
}
