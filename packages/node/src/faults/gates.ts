import type { Gate, LogIndex, NodeId, WireMessage } from "@quorate/wire";
import { decodeBody, encodeFrame, FRAME_PREFIX_BYTES } from "@quorate/wire";
import type { Transport } from "../ports/transport.ts";

/**
 * The total size of the messages that fault injection may hold back. Once it is reached, further
 * peer messages are dropped (Raft resends them), and further client messages are delivered without
 * delay.
 */
const HELD_MAX_BYTES = 16 * 1024 * 1024;
/** Estimated memory overhead of each held message. */
const HELD_OVERHEAD_BYTES = 512;

/**
 * Fault injection on messages. A gate is a rule that holds or drops matching messages, or crashes
 * the process when it sees one.
 */
export class Gates {
  readonly #crash: (gate: Gate) => void;
  #gates: readonly Gate[] = [];
  /**
   * One callback for each held message. When the gates change, the callback checks its message
   * against the new gates.
   */
  #heldMessageRetries: (() => void)[] = [];
  #heldBytes = 0;
  #afterRelease: () => void = () => undefined;

  constructor(crash: (gate: Gate) => void) {
    this.#crash = crash;
  }

  get isEmpty(): boolean {
    return this.#gates.length === 0;
  }

  /** Replaces all gates. Held messages that no new gate matches are released in order. */
  set(gates: readonly Gate[]): void {
    const retries = this.#heldMessageRetries;
    this.#gates = gates;
    this.#heldMessageRetries = [];
    this.#heldBytes = 0;
    for (const retry of retries) retry();
    if (retries.length > 0) this.#afterRelease();
  }

  /**
   * Runs `message` through the gates. `deliver` is called at once if no gate matches, on release if
   * the message is held, and never if it is dropped. `peer` is null for a client.
   */
  intercept<M extends WireMessage>(
    direction: Gate["direction"],
    peer: NodeId | null,
    message: M,
    deliver: (message: M) => void,
  ): void {
    const gate = this.#gates.find(
      (candidate) =>
        candidate.direction === direction &&
        (candidate.peer ?? peer) === peer &&
        matches(candidate, message),
    );
    const isHoldBufferFull = gate?.action === "hold" && this.#heldBytes >= HELD_MAX_BYTES;
    if (gate === undefined || (isHoldBufferFull && peer === null)) deliver(message);
    else if (gate.action === "crash") this.#crash(gate);
    else if (gate.action === "hold" && !isHoldBufferFull) {
      // Copy the message: its bytes may be a view of the socket's read buffer.
      const body = encodeFrame(message).subarray(FRAME_PREFIX_BYTES);
      this.#heldBytes += body.length + HELD_OVERHEAD_BYTES;
      this.#heldMessageRetries.push(() =>
        this.intercept(direction, peer, decodeBody(body) as M, deliver),
      );
    }
  }

  /** Wraps `transport`, so that the gates apply to both incoming and outgoing messages. */
  wrapTransport(transport: Transport): Transport {
    return {
      start: (handlers) => {
        this.#afterRelease = () => handlers.onBatchEnd();
        transport.start({
          ...handlers,
          onMessage: (from, message) => {
            if (this.isEmpty) handlers.onMessage(from, message);
            else {
              this.intercept("from", from, message, (passed) => handlers.onMessage(from, passed));
            }
          },
        });
      },
      send: (to, message) => {
        if (this.isEmpty) transport.send(to, message);
        else this.intercept("to", to, message, (passed) => transport.send(to, passed));
      },
      sendBulk: (to, message) =>
        this.intercept("to", to, message, (passed) => transport.sendBulk(to, passed)),
      isDelivering: (to) => transport.isDelivering?.(to) === true,
      isCongested: (peer) => transport.isCongested?.(peer) === true,
      flush: () => transport.flush(),
      close: () => transport.close(),
    };
  }
}

function matches(gate: Gate, message: WireMessage): boolean {
  return (
    gate.message === message.type &&
    lastIndexIn(message) >= (gate.index ?? 0) &&
    (message.type === "AppendEntries" ? message.leaderCommit : 0) >= (gate.commit ?? 0) &&
    ("term" in message ? message.term : 0) >= (gate.term ?? 0)
  );
}

/** The last entry that the message carries or acknowledges, or 0 if there is none. */
function lastIndexIn(message: WireMessage): LogIndex {
  switch (message.type) {
    case "AppendEntries":
      return message.entries.at(-1)?.index ?? 0;
    case "AppendEntriesReply":
      return message.matchIndex;
    case "InstallSnapshot":
      return message.lastIncludedIndex;
    case "PutReply":
      return message.index;
    default:
      return 0;
  }
}
