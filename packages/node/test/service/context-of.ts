import type { RequestContext } from "../../src/service/request-context.ts";

/** The request context of a caller that can always accept a reply. */
export function contextOf({ mayShareLogEntries = false } = {}): RequestContext {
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
    mayShareLogEntries,
    allowsForwarding: false,
    onHistoryUpdate: () => undefined,
    whenWritable: (_requestId, build) => build(),
    holdLaterRequests: () => () => undefined,
  };
}
