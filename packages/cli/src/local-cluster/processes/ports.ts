import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { createServer } from "node:net";

/** Tests whether a port is free by briefly listening on it. */
function isPortFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const probe = createServer();
    probe.once("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EADDRINUSE" || error.code === "EACCES") resolve(false);
      else reject(error);
    });
    probe.listen({ host, port, exclusive: true }, () => probe.close(() => resolve(true)));
  });
}

/** The first of `ports` that is taken, or null. */
export async function firstTakenPort(
  host: string,
  ports: readonly number[],
): Promise<number | null> {
  const free = await Promise.all(ports.map((port) => isPortFree(host, port)));
  return ports.find((_port, offset) => free[offset] === false) ?? null;
}

export const PORT_MAX = 65_535;

/** `count` consecutive ports. */
export function consecutivePorts(base: number, count: number): number[] {
  return Array.from({ length: count }, (_unused, offset) => base + offset);
}

/**
 * Finds `count` consecutive ports that are free and not `reserved`, and returns the first. It tries
 * `fromPort`, `fromPort` + 100, and so on. Null if there are none.
 */
export async function findFreeBasePort(
  host: string,
  count: number,
  fromPort: number,
  reserved: readonly number[] = [],
): Promise<number | null> {
  for (let base = fromPort; base + count - 1 <= PORT_MAX; base += 100) {
    const ports = consecutivePorts(base, count);
    if (ports.some((port) => reserved.includes(port))) continue;
    if ((await firstTakenPort(host, ports)) === null) return base;
  }
  return null;
}

/** A program that listens on a port. */
export interface PortOwner {
  readonly pid: number;
  readonly program: string;
}

/** The code for the state LISTEN in /proc/net/tcp. */
const TCP_STATE_LISTEN = "0A";

function listeningInodes(port: number): Set<string> {
  const inodes = new Set<string>();
  const portHex = port.toString(16).toUpperCase().padStart(4, "0");
  for (const path of ["/proc/net/tcp", "/proc/net/tcp6"]) {
    for (const line of readLines(path)) {
      const fields = line.trim().split(/\s+/u);
      const inode = fields[9];
      const listens = fields[3] === TCP_STATE_LISTEN && fields[1]?.endsWith(`:${portHex}`) === true;
      if (listens && inode !== undefined) inodes.add(`socket:[${inode}]`);
    }
  }
  return inodes;
}

function readLines(path: string): string[] {
  try {
    // Read as a buffer: Node.js 26.10 was seen to abort when reading a large file of unknown size
    // as text.
    return readFileSync(path).toString().split("\n");
  } catch {
    return [];
  }
}

function holdsSocket(pid: string, sockets: ReadonlySet<string>): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some((descriptor) => {
      try {
        return sockets.has(readlinkSync(`/proc/${pid}/fd/${descriptor}`));
      } catch {
        return false;
      }
    });
  } catch {
    return false;
  }
}

/**
 * The process listening on the port. Null if it is unknown (another user's process, or not Linux).
 */
export function findPortOwner(port: number): PortOwner | null {
  if (process.platform !== "linux") return null;
  const sockets = listeningInodes(port);
  if (sockets.size === 0) return null;
  const pid = readdirSync("/proc").find(
    (name) => /^\d+$/u.test(name) && holdsSocket(name, sockets),
  );
  if (pid === undefined) return null;
  const program = readLines(`/proc/${pid}/comm`)[0] ?? "";
  return { pid: Number(pid), program: program === "" ? "a program" : program };
}
