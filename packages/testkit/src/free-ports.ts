// Importing private-environment.ts isolates a test from the user's environment. It is imported here
// because every test with real nodes needs free ports. Such a test is thus isolated even when it is
// run without `npm test`.
import "./private-environment.ts";
import { once } from "node:events";
import type { Server } from "node:net";
import { createServer } from "node:net";

/**
 * Test ports lie below the ephemeral range, so that the system does not reuse a killed node's port
 * before the node restarts.
 */
const FIRST_PORT = 10_000;
const END_PORT = 20_000;
const PORTS_PER_BLOCK = 100;

/**
 * A fixed-length tuple if `Length` is 1, 2 or 3, so that destructuring needs no `undefined` checks.
 * Otherwise a plain array.
 */
export type Tuple<T, Length extends number> = Length extends 1 | 2 | 3
  ? [never, [T], [T, T], [T, T, T]][Length]
  : T[];

/** A block of consecutive ports that no other test process takes, even while they are not in use. */
export interface PortClaim {
  readonly firstPort: number;
  release(): void;
}

/**
 * Claims `count` ports between `from` and `to`, until they are released or this process ends. This
 * is needed because tests run in parallel, and the port of a restarting node is briefly free. The
 * claim is held by listening on the block's last port.
 */
export async function claimPorts(from: number, to: number, count: number): Promise<PortClaim> {
  const blockCount = Math.floor((to - from) / count);
  for (let tried = 0; tried < blockCount; tried += 1) {
    const firstPort = from + ((process.pid + tried) % blockCount) * count;
    const server = await listenOn(firstPort + count - 1);
    if (server === null) continue;
    server.unref();
    return { firstPort, release: () => void server.close() };
  }
  throw new Error(`all ports from ${from} to ${to} are claimed`);
}

let nextPort = 0;
let blockEnd = 0;

/** Ports of 127.0.0.1 that were free a moment ago. No port is returned twice. */
export async function freePorts<Count extends number>(count: Count): Promise<Tuple<number, Count>> {
  const ports: number[] = [];
  while (ports.length < count) {
    if (nextPort === blockEnd) {
      const { firstPort } = await claimPorts(FIRST_PORT, END_PORT, PORTS_PER_BLOCK);
      // A concurrent call may have claimed another block during the `await`. Switching to our block
      // is harmless: the rest of the other block just goes unused.
      nextPort = firstPort;
      blockEnd = firstPort + PORTS_PER_BLOCK - 1;
    }
    const port = nextPort;
    nextPort += 1;
    const server = await listenOn(port);
    if (server === null) continue;
    await once(server.close(), "close");
    ports.push(port);
  }
  return ports as Tuple<number, Count>;
}

/** Returns null if the port is in use. */
async function listenOn(port: number): Promise<Server | null> {
  const server = createServer();
  try {
    await once(server.listen({ port, host: "127.0.0.1", exclusive: true }), "listening");
    return server;
  } catch {
    return null;
  }
}
