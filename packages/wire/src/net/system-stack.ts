import { connect as connectTcp, isIP, type Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";

import type { Address } from "./address.ts";
import { HostResolver } from "./host-resolver.ts";
import type {
  NetworkStack,
  SecureDial,
  ServerEvents,
  ServerOptions,
  StackTimer,
  StreamServer,
} from "./network-stack.ts";
import { SystemServer } from "./system-server.ts";
import { connectSecurely, tlsModule } from "./tls/system-tls.ts";

const clock: Pick<NetworkStack, "nowMs" | "after"> = {
  nowMs: () => performance.now(),
  // Node warns about a negative delay, which results from a deadline that has just passed.
  after: (delayMs, fn) => new Timeout(setTimeout(fn, Math.max(0, delayMs))),
};

/**
 * Looks up the host's IP addresses. Like `net.connect`, it skips IPv4 or IPv6 addresses if this
 * machine has no address of that family.
 */
async function lookUp(host: string): Promise<string[]> {
  const dns = process.getBuiltinModule("node:dns");
  const found = await dns.promises.lookup(host, { all: true, hints: dns.ADDRCONFIG });
  return found.map(({ address }) => address);
}

/** The operating system's sockets, name resolution and clock, and Node's event loop. */
export const systemStack: NetworkStack = {
  connect: (
    { host, port }: Address,
    tls: ConnectionOptions | undefined,
    secureDial?: SecureDial,
  ): Socket => {
    if (secureDial !== undefined) return connectSecurely({ host, port }, secureDial);
    if (tls === undefined) return connectPlain({ host, port });
    const servername = isIP(host) === 0 ? host : "";
    return tlsModule().connect({ servername, ...tls, host, port });
  },

  createServer: (options: ServerOptions, events: ServerEvents): StreamServer =>
    new SystemServer(options, events),

  resolver: new HostResolver(lookUp, clock),

  ...clock,

  busyMs: () => {
    // Deno does not report the event loop's idle time.
    const idleMs = (performance as Partial<typeof performance>).nodeTiming?.idleTime;
    return idleMs === undefined ? 0 : performance.now() - idleMs;
  },

  soon: (fn: () => void): StackTimer => new Immediate(setImmediate(fn)),

  wakesSlowly: true,
};

/** The most bytes that Node.js reads from a socket at once. */
const READ_BUFFER_BYTES: number = 64 * 1024;

/** Shared by all outgoing sockets: each read is copied out before the next one starts. */
let readBuffer: Buffer | null = null;

/**
 * Opens a plain TCP connection that reads into a shared buffer, and copies each chunk out of it.
 * For small messages this is faster than Node's default, which allocates a new buffer for each read
 * and passes it through a stream. Chunks are emitted even if nobody listens, so the caller must add
 * its `data` listener in this event loop turn.
 */
function connectPlain({ host, port }: Address): Socket {
  const buffer = (readBuffer ??= Buffer.allocUnsafeSlow(READ_BUFFER_BYTES));
  // Read from `filledBuffer`, because runtimes other than Node.js may not pass `buffer` itself.
  const callback = (length: number, filledBuffer: Uint8Array): boolean => {
    const chunk = Buffer.allocUnsafe(length);
    chunk.set(filledBuffer.subarray(0, length));
    socket.emit("data", chunk);
    return true;
  };
  const socket = connectTcp({ host, port, onread: { buffer, callback } });
  return socket;
}

class Timeout implements StackTimer {
  readonly #timeout: NodeJS.Timeout;

  constructor(timeout: NodeJS.Timeout) {
    this.#timeout = timeout;
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }

  unref(): void {
    this.#timeout.unref();
  }
}

class Immediate implements StackTimer {
  readonly #immediate: NodeJS.Immediate;

  constructor(immediate: NodeJS.Immediate) {
    this.#immediate = immediate;
  }

  cancel(): void {
    clearImmediate(this.#immediate);
  }

  unref(): void {
    this.#immediate.unref();
  }
}
