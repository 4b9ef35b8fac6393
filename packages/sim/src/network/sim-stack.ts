import type {
  Address,
  ByteStream,
  NetworkStack,
  ServerEvents,
  ServerOptions,
  StackTimer,
  StreamServer,
} from "@quorate/wire/net";
import { ConnectionError, parseAddress } from "@quorate/wire/net";
import type { Clock } from "@quorate/node/internal/ports/clock";
import { InvariantViolation } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimProcess } from "../machine/sim-process.ts";
import type { SimStreams } from "./sim-streams.ts";

/** The host of callers that deliberately violate the protocol. */
export const ROGUE_HOST = "stranger";

/** The network stack of one simulated process. */
export class SimStack implements NetworkStack {
  readonly #streams: SimStreams;
  readonly #host: string;
  readonly #process: SimProcess;
  readonly #clock: Clock;

  /** `clock` is the process's own view of time. */
  constructor(streams: SimStreams, host: string, process: SimProcess, clock: Clock = process) {
    this.#streams = streams;
    this.#host = host;
    this.#process = process;
    this.#clock = clock;
  }

  connect(address: Address): ByteStream {
    return this.#streams.connect(this.#host, this.#process, address);
  }

  createServer(options: ServerOptions, events: ServerEvents): StreamServer {
    let boundPort: number | null = null;
    return {
      listen: ({ port }: Address): Promise<number> => {
        const listener = { process: this.#process, options, events };
        if (this.#streams.listen(this.#host, port, listener)) {
          boundPort = port;
          return Promise.resolve(port);
        }
        const error = new Error("listen EADDRINUSE");
        return Promise.reject(Object.assign(error, { code: "EADDRINUSE" }));
      },
      close: (): Promise<void> => {
        if (boundPort !== null) this.#streams.unlisten(this.#host, boundPort);
        return Promise.resolve();
      },
    };
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  onViolation(error: Error): void {
    const isFromRogueHost =
      error instanceof ConnectionError && parseAddress(error.address)?.host === ROGUE_HOST;
    // A blank node that has taken a member's address replies to a hello that was meant for that member.
    if (isFromRogueHost || error.message.includes("listens at this address")) return;
    throw new InvariantViolation("Wire Sanity", `at ${this.#host}: ${error.message}`);
  }

  after(delayMs: number, fn: () => void): StackTimer {
    const timer = this.#clock.after(delayMs, fn);
    return {
      cancel: () => timer.cancel(),
      unref: () => undefined,
    };
  }

  soon(fn: () => void): StackTimer {
    let isCancelled = false;
    this.#clock.soon(() => {
      if (!isCancelled) fn();
    });
    return {
      cancel: () => {
        isCancelled = true;
      },
      unref: () => undefined,
    };
  }
}
