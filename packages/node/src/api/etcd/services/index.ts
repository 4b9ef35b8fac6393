import type { Backend } from "../backend.ts";
import type { Handlers } from "../rpc.ts";

/** The handler of each method. A method without one is `Unimplemented`. */
export function createHandlers(_backend: Backend): Partial<Handlers> {
  return {};
}
