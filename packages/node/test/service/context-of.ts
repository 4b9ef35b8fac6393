import type { RequestContext } from "../../src/service/request-context.ts";

/** Of a caller that always has capacity for a reply. */
export function contextOf({ sharesEntries = false } = {}): RequestContext {
  const caller = {
    name: "test",
    address: "127.0.0.1:1",
    isEncrypted: false,
    principal: null,
    node: null,
    via: null,
  };
  return {
    caller,
    sharesEntries,
    allowsForwarding: false,
    onLineage: () => undefined,
    whenWritable: (_requestId, build) => build(),
    hold: () => () => undefined,
  };
}
