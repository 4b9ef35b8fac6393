import type { Mutant } from "../mutant.ts";

const test = "packages/sim/test/thin-links.slow.test.ts";

/**
 * Each removes one mechanism for sending bulk data over low-bandwidth links. The simulator must
 * catch it: rule 62.
 */
export const THIN_LINK_MUTANTS: readonly Mutant[] = [
  {
    rule: 62,
    name: "bulk-data-is-not-paced",
    file: "packages/wire/src/net/connection.ts",
    find: "remoteHello.capabilities.includes(FRAGMENTS_CAPABILITY)",
    replace: "false",
    test,
  },
  {
    rule: 62,
    name: "send-window-ignores-delay",
    file: "packages/wire/src/net/flow/send-window.ts",
    find: "const TARGET_DELAY_MS = 40;",
    replace: "const TARGET_DELAY_MS = 40_000;",
    test,
  },
  {
    rule: 62,
    name: "small-writes-bypass-the-window",
    file: "packages/node/src/service/writes/write-window.ts",
    find: "this.#usedBytes(this.#small) > this.#windowBytes",
    replace: "false",
    test: "packages/node/test/applications/thin-line.slow.test.ts",
  },
  {
    rule: 62,
    name: "heartbeats-wait-behind-entries",
    file: "packages/wire/src/net/connection.ts",
    find: "if (this.#pacer === null) this.send(message);",
    replace: "if (true) this.send(message);",
    test,
  },
  {
    rule: 62,
    name: "heartbeats-refer-to-entries-they-overtake",
    file: "packages/node/src/transport/peer-outbox.ts",
    find: "next === undefined ? message : heartbeatBefore(next, message)",
    replace: "message",
    test,
  },
  {
    rule: 62,
    name: "a-stalled-link-is-a-dead-leader",
    file: "packages/node/src/driver/slow-link-timeouts.ts",
    find: "this.#core.peerDelayed(peer);",
    replace: ";",
    test,
  },
  {
    rule: 62,
    name: "transfers-do-not-wait-for-entries",
    file: "packages/node/src/driver/slow-link-timeouts.ts",
    find: "const TRANSFER_ATTEMPTS_MAX = 30;",
    replace: "const TRANSFER_ATTEMPTS_MAX = 1;",
    test,
  },
  {
    rule: 62,
    name: "snapshot-chunks-in-flight-are-resent",
    file: "packages/node/src/driver/snapshot-transfer.ts",
    find: "if (isDelivering) {",
    replace: "if (false) {",
    test,
  },
  {
    rule: 62,
    name: "arriving-replies-count-as-silence",
    file: "packages/client/src/connection/node-link.ts",
    find: "Math.max(answeredAtMs, progressAtMs)",
    replace: "answeredAtMs",
    test,
  },
];
