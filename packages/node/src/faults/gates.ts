import type { Gate, LogIndex, NodeId, WireMessage } from "@quorate/wire";
import { decodeBody, encodeFrame, FRAME_PREFIX_BYTES } from "@quorate/wire";
import type { Transport } from "../ports/transport.ts";

/** Beyond this, messages of peers are lost: Raft sends them again. Those of clients pass. */
const HELD_MAX_BYTES = 16 * 1024 * 1024;
/** What a held message is taken to weigh beside its bytes. */
const HELD_OVERHEAD_BYTES = 512;

/** Holds back or drops chosen messages, or ends the process at one. */
export class Gates {
  readonly #crash: (gate: Gate) => void;
  #gates: readonly Gate[] = [];
  /** Each brings its message to the gates again. */
  #held: (() => void)[] = [];
  #heldBytes = 0;
  #afterRelease: () => void = () => undefined;

  constructor(crash: (gate: Gate) => void) {
    this.#crash = crash;
  }

  get areNone(): boolean {
    return this.#gates.length === 0;
  }

  /** These instead of all before. What none of them stops passes now, in its order. */
  set(gates: readonly Gate[]): void {
    const held = this.#held;
    this.#gates = gates;
    this.#held = [];
    this.#heldBytes = 0;
    for (const again of held) again();
    if (held.length > 0) this.#afterRelease();
  }

  /** Calls `pass` now, later or never. `peer` is null for a client. */
  meet<M extends WireMessage>(
    direction: Gate["direction"],
    peer: NodeId | null,
    message: M,
    pass: (message: M) => void,
  ): void {
    const gate = this.#gates.find(
      (one) => one.direction === direction && (one.peer ?? peer) === peer && stops(one, message),
    );
    const isFull = gate?.action === "hold" && this.#heldBytes >= HELD_MAX_BYTES;
    if (gate === undefined || (isFull && peer === null)) pass(message);
    else if (gate.action === "crash") this.#crash(gate);
    else if (gate.action === "hold" && !isFull) {
      // Its bytes may be a view of what the socket has read.
      const body = encodeFrame(message).subarray(FRAME_PREFIX_BYTES);
      this.#heldBytes += body.length + HELD_OVERHEAD_BYTES;
      this.#held.push(() => this.meet(direction, peer, decodeBody(body) as M, pass));
    }
  }

  /** `transport` with these gates on both its ways. */
  around(transport: Transport): Transport {
    return {
      start: (handlers) => {
        this.#afterRelease = () => handlers.onBatchEnd();
        transport.start({
          ...handlers,
          onMessage: (from, message) => {
            if (this.areNone) handlers.onMessage(from, message);
            else this.meet("from", from, message, (passed) => handlers.onMessage(from, passed));
          },
        });
      },
      send: (to, message) => {
        if (this.areNone) transport.send(to, message);
        else this.meet("to", to, message, (passed) => transport.send(to, passed));
      },
      sendBulk: (to, message) =>
        this.meet("to", to, message, (passed) => transport.sendBulk(to, passed)),
      isDelivering: (to) => transport.isDelivering?.(to) === true,
      isCongested: (peer) => transport.isCongested?.(peer) === true,
      flush: () => transport.flush(),
      close: () => transport.close(),
    };
  }
}

function stops(gate: Gate, message: WireMessage): boolean {
  return (
    gate.message === message.type &&
    lastIndexIn(message) >= (gate.index ?? 0) &&
    (message.type === "AppendEntries" ? message.leaderCommit : 0) >= (gate.commit ?? 0) &&
    ("term" in message ? message.term : 0) >= (gate.term ?? 0)
  );
}

/** The last entry that it carries or acknowledges; 0: none. */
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
