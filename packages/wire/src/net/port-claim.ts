import { once } from "node:events";
import { createServer, type Server } from "node:net";

/** Below the ephemeral range, so that no outgoing connection takes the port of a stopped node. */
const FIRST_PORT = 20_000;
const BLOCKS = 100;
const BLOCK_PORTS = 10;

/** Ports of 127.0.0.1 for a temporary cluster. */
export interface PortClaim {
  readonly ports: readonly number[];
  release(): void;
}

/**
 * Reserves at least `count` ports until they are released or this process exits. Ports are reserved
 * in blocks of ten. This process listens on a block's first port as a lock, and other callers skip
 * a locked block. So the block's other ports stay reserved even while no node listens on them.
 * @throws Error if too few are free.
 */
export async function claimPorts(count: number): Promise<PortClaim> {
  const ports: number[] = [];
  const lockServers: Server[] = [];
  const release = (): void => lockServers.splice(0).forEach((lockServer) => lockServer.close());
  const offset = Math.floor(Math.random() * BLOCKS);
  for (let tried = 0; tried < BLOCKS && ports.length < count; tried += 1) {
    const first = FIRST_PORT + BLOCK_PORTS * ((offset + tried) % BLOCKS);
    const lockServer = await listenOn(first);
    if (lockServer === null) continue;
    lockServers.push(lockServer.unref());
    for (let port = first + 1; port < first + BLOCK_PORTS; port += 1) {
      const probe = await listenOn(port);
      if (probe === null) continue;
      await once(probe.close(), "close");
      ports.push(port);
    }
  }
  if (ports.length >= count) return { ports, release };
  release();
  const range = `${FIRST_PORT} to ${FIRST_PORT + BLOCKS * BLOCK_PORTS - 1}`;
  throw new Error(
    `fewer than ${count} of the ports ${range} are free on 127.0.0.1: stop the test clusters that are no longer needed`,
  );
}

/** Null if the port is taken. */
function listenOn(port: number): Promise<Server | null> {
  const server = createServer((socket) => socket.destroy());
  return once(server.listen({ port, host: "127.0.0.1", exclusive: true }), "listening").then(
    () => server,
    () => null,
  );
}
