import { Duplex } from "node:stream";
import { FramedSocket } from "../../src/net/framed-socket.ts";
import type { NetworkStack } from "../../src/net/index.ts";

const ignore = (): void => undefined;

/** A socket without another end: what it writes is dropped, and the test emits what it reads on `stream`. */
export function looseSocket(stack: NetworkStack): { socket: FramedSocket; stream: Duplex } {
  const stream = new Duplex({ read: ignore, write: (_chunk, _encoding, done) => done() });
  const socket = new FramedSocket(
    Object.assign(stream, { connecting: false, setNoDelay: ignore }),
    {
      address: "a:1",
      queueMaxBytes: Infinity,
      stack,
      handlers: {
        onBody: ignore,
        onProtocolViolation: ignore,
        onBatchEnd: ignore,
        onDrain: ignore,
        onClose: ignore,
      },
    },
  );
  return { socket, stream };
}
