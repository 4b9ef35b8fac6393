// Every test with real nodes needs ports, so this also isolates a file that is run without `npm test`.
import "./private-environment.ts";
import { once } from "node:events";
import type { Server } from "node:net";
import { createServer } from "node:net";

/**
 * Below the ports that systems give to outgoing connections: a node that was killed must find its own
 * again.
 */
const FIRST = 10_000;
const END = 20_000;
const BLOCK_PORTS = 100;

/** An array whose first items need no check for `undefined`, if its length is a small literal. */
export type Tuple<T, Length extends number> = Length extends 1 | 2 | 3
  ? [never, [T], [T, T], [T, T, T]][Length]
  : T[];

/** Ports in a row that no other test process takes, though nobody listens on them for now. */
export interface PortClaim {
  readonly first: number;
  release(): void;
}

/**
 * Claims `count` ports between `from` and `to`, until they are released or this process ends. Tests run
 * side by side, and the port of a node that starts again is free for a moment. The last port of the row is
 * listened on: that is the claim.
 */
export async function claimPorts(from: number, to: number, count: number): Promise<PortClaim> {
  const rows = Math.floor((to - from) / count);
  for (let tried = 0; tried < rows; tried += 1) {
    const first = from + ((process.pid + tried) % rows) * count;
    const server = await listenOn(first + count - 1);
    if (server === null) continue;
    server.unref();
    return { first, release: () => void server.close() };
  }
  throw new Error(`all ports from ${from} to ${to} are claimed`);
}

let next = 0;
let end = 0;

/** Ports of 127.0.0.1 that nobody listened on a moment ago; never the same twice. */
export async function freePorts<Count extends number>(count: Count): Promise<Tuple<number, Count>> {
  const ports: number[] = [];
  while (ports.length < count) {
    if (next === end) {
      const { first } = await claimPorts(FIRST, END, BLOCK_PORTS);
      // Others may have asked meanwhile, and have claimed a row as well: its rest stays unused.
      next = first;
      end = first + BLOCK_PORTS - 1;
    }
    const port = next;
    next += 1;
    const server = await listenOn(port);
    if (server === null) continue;
    await once(server.close(), "close");
    ports.push(port);
  }
  return ports as Tuple<number, Count>;
}

/** Null: somebody listens there. */
async function listenOn(port: number): Promise<Server | null> {
  const server = createServer();
  try {
    await once(server.listen({ port, host: "127.0.0.1", exclusive: true }), "listening");
    return server;
  } catch {
    return null;
  }
}
