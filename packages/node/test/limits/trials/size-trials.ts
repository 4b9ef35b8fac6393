import { connect } from "node:net";
import { decodeBody, encodeFrame, FRAME_PREFIX_BYTES } from "@quorate/wire";
import { GRPC_PREFIX_BYTES, METHODS } from "@quorate/wire/etcd";
import { encodeCommand } from "../../../src/kv/commands/command-codec.ts";
import { bytes, clientHello, numbered } from "../../server/raw-client.ts";
import { ACCEPTED } from "../api-client.ts";
import { unconditional, filled, MIB, put, times } from "../operations.ts";
import type { Attempt, TrialNode, Trials } from "./trial.ts";
import { txn } from "./trial.ts";

const key = bytes("k");
/** A hello omits optional fields at its end. After nil for each of them, the next one is unknown. */
const HELLO = times(20, () => Buffer.of(0xc0)).reduce<Buffer>(
  (frame, nil) => withField(frame, nil),
  Buffer.from(encodeFrame(clientHello({ hasLeader: true }))),
);
const REQUEST = Buffer.from(encodeFrame(numbered({ type: "ReadAccess" }, 1)));

/** The array header that starts a frame's body: its number of fields, and its length. */
function headerOf(frame: Buffer): readonly [fields: number, length: number] {
  const first = frame.readUInt8(FRAME_PREFIX_BYTES);
  if (first === 0xdc) return [frame.readUInt16BE(FRAME_PREFIX_BYTES + 1), 3];
  return first === 0xdd ? [frame.readUInt32BE(FRAME_PREFIX_BYTES + 1), 5] : [first & 0x0f, 1];
}

function header(code: number, count: number): Buffer {
  const buffer = Buffer.alloc(5, code);
  buffer.writeUInt32BE(count, 1);
  return buffer;
}

/** Appends a field, which a node ignores as one of a later version. */
function withField(frame: Buffer, field: Buffer): Buffer {
  const [fields, length] = headerOf(frame);
  const rest = frame.subarray(FRAME_PREFIX_BYTES + length);
  const body = Buffer.concat([header(0xdd, fields + 1), rest, field]);
  return Buffer.concat([header(0, body.length).subarray(1), body]);
}

function paddedTo(frame: Buffer, bodyBytes: number): Buffer {
  const length = bodyBytes - (withField(frame, header(0xc6, 0)).length - FRAME_PREFIX_BYTES);
  return withField(frame, Buffer.concat([header(0xc6, length), Buffer.alloc(length)]));
}

/** Sends a hello and a request over a plain socket. */
function sendFrames({ server }: TrialNode, hello: Buffer, request: Buffer): Attempt {
  const [host = "", port = ""] = server.listenAddress.split(":");
  return () =>
    new Promise((resolve) => {
      const socket = connect(Number(port), host).on("error", () => undefined);
      let unread = Buffer.alloc(0);
      socket.on("close", () => resolve("disconnects")).write(hello);
      socket.on("data", (chunk: Buffer) => {
        unread = Buffer.concat([unread, chunk]);
        while (unread.length >= 4 && unread.length >= 4 + unread.readUInt32BE()) {
          const end = 4 + unread.readUInt32BE();
          const { type } = decodeBody(unread.subarray(4, end));
          if (type === "Hello") socket.write(request);
          if (type === "AccessReply" || type === "TxnReply") {
            resolve(ACCEPTED);
            socket.destroy();
          }
          unread = unread.subarray(end);
        }
      });
    });
}

/** The length of a padding that gives a message of `amount` bytes, whose size is `sizeWith` it. */
function paddingFor(amount: number, sizeWith: (length: number) => number): number {
  const guess = amount - 100;
  return guess + amount - sizeWith(guess);
}

export const SIZE_TRIALS: Trials = {
  keyBytes: (amount) => ({ type: "Put", key: filled(amount), value: key }),
  valueBytes: (amount) => ({ type: "Put", key, value: filled(amount) }),
  entryBytes: (amount) => {
    const padded = (length: number): ReturnType<typeof unconditional> =>
      unconditional(put(key, filled(MIB)), put(bytes("l"), filled(length - MIB)));
    const sizeWith = (length: number): number =>
      encodeCommand(
        { kind: "txn", transaction: padded(length) },
        { clusterTimeMs: 0, session: null, principal: { kind: "admin" } },
      ).length;
    return txn(padded(paddingFor(amount, sizeWith)));
  },
  etcdWriteBytes: (amount) => {
    const sizeWith = (length: number): number =>
      METHODS.Put.request.frame({ key, value: filled(length) }).length - GRPC_PREFIX_BYTES;
    return { type: "Put", key, value: filled(paddingFor(amount, sizeWith)) };
  },
  grpcMessageBytes: (amount, _node, client) => {
    const padded = (length: number): Buffer =>
      client.encode("Range", { key, rangeEnd: filled(length), countOnly: true });
    const length = paddingFor(amount, (guess) => padded(guess).length - GRPC_PREFIX_BYTES);
    return () => client.post("Range", padded(length));
  },
  jsonMessageBytes: (amount, _node, client) => () =>
    client.post("Range", Buffer.from(`${'{"key":"AA=="'.padEnd(amount - 1)}}`)),
  grpcFields: (amount, _node, client) => {
    // Each is the key, and the last one counts.
    const message = Buffer.alloc(3 * amount, Buffer.of(0x0a, 1, 0));
    return () => client.post("Range", Buffer.concat([header(0, message.length), message]));
  },
  jsonValues: (amount, _node, client) => () =>
    client.post(
      "Range",
      Buffer.from(JSON.stringify({ key: "AA==", x: times(amount - 2, () => 0) })),
    ),
  jsonNames: (amount, _node, client) => () => {
    const names = Object.fromEntries(times(amount, (at) => [`name${at}`, 0]));
    const body = JSON.stringify({ key: "AA==", x: times(4096, () => 0), ...names });
    return client.post("Range", Buffer.from(body));
  },
  helloBytes: (amount, node) => sendFrames(node, paddedTo(HELLO, amount), REQUEST),
  frameBytes: (amount, node) => sendFrames(node, HELLO, paddedTo(REQUEST, amount)),
  frameValues: (amount, node) => {
    // The body and the appended array are values too.
    const count = amount - headerOf(REQUEST)[0] - 2;
    const zeros = Buffer.concat([header(0xdd, count), Buffer.alloc(count)]);
    return sendFrames(node, HELLO, withField(REQUEST, zeros));
  },
  transactionFrameValues: (amount, node) => {
    const frame = Buffer.from(encodeFrame(numbered(txn(unconditional()), 1)));
    // The only step is an array of four numbers.
    const count = amount - headerOf(frame)[0] - 2 - 5;
    const zeros = Buffer.concat([header(0xdd, count), Buffer.alloc(count)]);
    return sendFrames(node, HELLO, withField(frame, zeros));
  },
  frameDepth: (amount, node) => {
    const arrays = Buffer.concat([Buffer.alloc(amount - 1, 0x91), Buffer.of(0)]);
    return sendFrames(node, HELLO, withField(REQUEST, arrays));
  },
};
