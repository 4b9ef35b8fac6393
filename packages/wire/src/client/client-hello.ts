import { FRAGMENTS_CAPABILITY } from "../protocol/fragment.ts";
import {
  type Hello,
  HISTORY_CAPABILITY,
  PROTOCOL_VERSION,
  SHARED_ENTRIES_CAPABILITY,
} from "../protocol/hello.ts";
import { SOFTWARE_VERSION } from "../protocol/software-version.ts";

const NAME_MAX_UNITS = 64;

/** A client's hello names no cluster, so that it can ask any node for its status: it checks the node's hello itself. */
export function clientHello(clientName: string, bootId: string): Hello {
  return {
    type: "Hello",
    protocolVersion: PROTOCOL_VERSION,
    clusterId: null,
    // `toWellFormed`, because the cut may split a surrogate pair.
    from: clientName === "" ? "client" : clientName.slice(0, NAME_MAX_UNITS).toWellFormed(),
    to: null,
    role: "client",
    incarnation: null,
    bootId,
    advertiseAddress: null,
    softwareVersion: SOFTWARE_VERSION,
    capabilities: [FRAGMENTS_CAPABILITY, HISTORY_CAPABILITY, SHARED_ENTRIES_CAPABILITY],
    bootNumber: null,
    configurationIndex: null,
  };
}
