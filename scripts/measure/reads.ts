/**
 * Measures what readers of large values cost their node and a concurrent writer. It uses real
 * processes, with the readers in one of their own.
 */
import "../terminal/closed-output.ts";
import type { ChildProcess } from "node:child_process";
import { fork } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Hello } from "@quorate/wire";
import { PROTOCOL_VERSION } from "@quorate/wire";
import { dial } from "@quorate/wire/net";
import { LocalNodes } from "./local-nodes.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/reads.ts [options]

  --connections N  connections that request the value               (default: 5)
  --requests N     concurrent requests on each connection           (default: 600)
  --value-bytes N  size of the value                                (default: 1000000)
  --reading        read each reply, and send another request        (default: never read)
  --writers N      concurrent puts of 256 bytes                     (default: 1)
  --seconds N      length of each part; below 10 without --reading  (default: 5)
  --rounds N       rounds of two parts: without and with readers    (default: 3)
  --checkout DIR   built clone whose nodes are measured             (default: this one)
  --base-port N    first of three free ports                        (default: 7640)
  --help           show this help

Prints one line per round, then the medians: puts per second without and with readers, the slowest
put with readers, replies per second, and the peak memory of any node.`;

interface Load {
  readonly endpoint: string;
  readonly connections: number;
  readonly requests: number;
  readonly isReading: boolean;
}

const HELLO: Hello = {
  type: "Hello",
  protocolVersion: PROTOCOL_VERSION,
  clusterId: null,
  from: "measure-reads",
  to: null,
  role: "client",
  incarnation: null,
  bootId: "measure-reads",
  advertiseAddress: null,
  softwareVersion: "0",
  capabilities: [],
  bootNumber: null,
  configurationIndex: null,
};

/** Reads until it is killed. Notifies its parent once the requests are sent, and of each reply. */
async function runReaders({ endpoint, connections, requests, isReading }: Load): Promise<void> {
  for (let each = 0; each < connections; each += 1) {
    const ask = (requestId: number): void => {
      const read = { consistency: "linearizable", maxStalenessMs: null, minRevision: 0 } as const;
      connection.send({ type: "Get", requestId, key: Buffer.from("large"), ...read });
    };
    const connection = await dial({
      address: endpoint,
      hello: HELLO,
      connectTimeoutMs: 5000,
      handlers: {
        onMessage: (message) => {
          if (message.type !== "GetReply") return;
          process.send?.("answered");
          ask(message.requestId);
        },
        onBatchEnd: () => undefined,
        onClose: (error) => {
          throw error ?? new Error("closed");
        },
      },
    }).connected;
    if (!isReading) connection.pauseReading();
    for (let requestId = 1; requestId <= requests; requestId += 1) ask(requestId);
  }
  process.send?.("asked");
  // Paused sockets do not keep a process alive.
  setInterval(() => undefined, 60_000);
}

interface Part {
  readonly putsPerSecond: number;
  readonly longestMs: number;
  readonly residentBytes: number;
}

async function leaderOf(nodes: LocalNodes): Promise<string> {
  for (;;) {
    const at = (await nodes.statuses()).findIndex(({ role }) => role === "leader");
    const endpoint = nodes.endpoints[at];
    if (endpoint !== undefined) return endpoint;
  }
}

async function measurePart(nodes: LocalNodes, writers: number, seconds: number): Promise<Part> {
  const untilMs = performance.now() + seconds * 1000;
  let puts = 0;
  let longestMs = 0;
  let residentBytes = 0;
  const write = async (writer: number): Promise<void> => {
    while (performance.now() < untilMs) {
      const beganMs = performance.now();
      await nodes.client.put(`small-${writer}`, new Uint8Array(256));
      longestMs = Math.max(longestMs, performance.now() - beganMs);
      puts += 1;
    }
  };
  const watch = async (): Promise<void> => {
    while (performance.now() < untilMs) {
      const memories = (await nodes.statuses()).map((status) => status.residentBytes);
      residentBytes = Math.max(residentBytes, ...memories);
      await setTimeout(250);
    }
  };
  await Promise.all([watch(), ...Array.from({ length: writers }, (_, each) => write(each))]);
  return { putsPerSecond: puts / seconds, longestMs, residentBytes };
}

async function beginReaders(load: Load): Promise<{ child: ChildProcess; answers: () => number }> {
  const child = fork(import.meta.filename, ["--readers", JSON.stringify(load)]);
  let answers = 0;
  const asked = new Promise<void>((resolveAsked) => {
    child.on("message", (message) => {
      if (message === "asked") resolveAsked();
      else answers += 1;
    });
  });
  await Promise.race([
    asked,
    once(child, "exit").then(() => {
      throw new Error("the readers ended");
    }),
  ]);
  return { child, answers: () => answers };
}

function median(numbers: readonly number[]): number {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? 0;
}

function print(what: string, figures: readonly [Part, Part, number]): void {
  const [alone, beside, answersPerSecond] = figures;
  const percent = Math.round((100 * beside.putsPerSecond) / alone.putsPerSecond);
  const rates = `${Math.round(alone.putsPerSecond)} puts/s alone, ${Math.round(beside.putsPerSecond)} with readers (${percent} %)`;
  const rest = `longest ${Math.round(beside.longestMs)} ms; ${Math.round(answersPerSecond)} replies/s; ${Math.round(beside.residentBytes / 1e6)} MB`;
  process.stdout.write(`${what.padEnd(8)} ${rates}; ${rest}\n`);
}

async function measure(
  nodes: LocalNodes,
  options: Omit<Load, "endpoint"> & { writers: number; seconds: number; rounds: number },
): Promise<void> {
  const { writers, seconds, rounds } = options;
  const parts: [Part, Part, number][] = [];
  for (let round = 1; round <= rounds; round += 1) {
    const alone = await measurePart(nodes, writers, seconds);
    const { child, answers } = await beginReaders({ ...options, endpoint: await leaderOf(nodes) });
    const beside = await measurePart(nodes, writers, seconds);
    parts.push([alone, beside, answers() / seconds]);
    const ended = once(child, "exit");
    if (!child.kill()) throw new Error("the node disconnected the readers; use a lower --seconds");
    await ended;
    print(`round ${round}`, parts.at(-1) ?? [alone, beside, 0]);
  }
  const partOf = (at: 0 | 1): Part => ({
    putsPerSecond: median(parts.map((part) => part[at].putsPerSecond)),
    longestMs: median(parts.map((part) => part[at].longestMs)),
    residentBytes: Math.max(...parts.map((part) => part[at].residentBytes)),
  });
  print("median", [partOf(0), partOf(1), median(parts.map((part) => part[2]))]);
}

const { values } = parseArgs({
  options: {
    connections: { type: "string", default: "5" },
    requests: { type: "string", default: "600" },
    "value-bytes": { type: "string", default: "1000000" },
    reading: { type: "boolean", default: false },
    writers: { type: "string", default: "1" },
    seconds: { type: "string", default: "5" },
    rounds: { type: "string", default: "3" },
    checkout: { type: "string", default: resolve(import.meta.dirname, "../..") },
    "base-port": { type: "string", default: "7640" },
    readers: { type: "string" },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  process.stdout.write(`${USAGE}\n`);
} else if (values.readers !== undefined) {
  await runReaders(JSON.parse(values.readers) as Load);
} else {
  const nodes = new LocalNodes(values.checkout, Number(values["base-port"]));
  try {
    await nodes.client.put("large", new Uint8Array(Number(values["value-bytes"])));
    await measure(nodes, {
      connections: Number(values.connections),
      requests: Number(values.requests),
      isReading: values.reading,
      writers: Number(values.writers),
      seconds: Number(values.seconds),
      rounds: Number(values.rounds),
    });
  } finally {
    await nodes.remove();
  }
}
