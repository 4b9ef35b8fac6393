import { type Hello, PROTOCOL_VERSION } from "./hello.ts";
import { SOFTWARE_VERSION } from "./software-version.ts";

const NAME_MAX_LENGTH = 64;

/**
 * Builds the handshake message that a client sends first. `clusterId` and `to` are null, so any
 * node accepts it, and replies with its own identity.
 */
export function clientHello(
  clientName: string,
  bootId: string,
  capabilities: readonly string[] = [],
): Hello {
  return {
    type: "Hello",
    protocolVersion: PROTOCOL_VERSION,
    clusterId: null,
    // `toWellFormed`, because truncation may split a surrogate pair.
    from: clientName === "" ? "client" : clientName.slice(0, NAME_MAX_LENGTH).toWellFormed(),
    to: null,
    role: "client",
    incarnation: null,
    bootId,
    advertiseAddress: null,
    softwareVersion: SOFTWARE_VERSION,
    capabilities,
    bootNumber: null,
    configurationIndex: null,
  };
}
