import type { Hello } from "../protocol/hello.ts";
import { dial, type Dialing, type DialOptions } from "./dial.ts";

/** What all outgoing connections of a node, a client or a command have in common. */
export type ConnectionSetup = Pick<DialOptions, "stack" | "tls" | "security" | "onConnected">;

/**
 * Opens outgoing connections. It applies the same {@link ConnectionSetup} to all of them, so that
 * no caller can forget settings such as TLS.
 */
export class Dialer {
  readonly #setup: ConnectionSetup;

  constructor(setup: ConnectionSetup = {}) {
    this.#setup = setup;
  }

  dial(options: Omit<DialOptions, keyof ConnectionSetup>): Dialing {
    return dial({ ...options, ...this.#setup });
  }

  /**
   * Connects, exchanges hellos and disconnects. Resolves with the other side's hello.
   *
   * @throws ConnectionError if the handshake fails.
   */
  async handshake(address: string, hello: Hello, connectTimeoutMs: number): Promise<Hello> {
    const handlers = { onMessage: ignore, onBatchEnd: ignore, onClose: ignore };
    const connection = await this.dial({ address, hello, connectTimeoutMs, handlers }).connected;
    connection.close();
    return connection.remoteHello;
  }
}

function ignore(): void {
  // Nothing is expected after the hello.
}
