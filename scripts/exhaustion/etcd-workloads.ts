import { once } from "node:events";
import type { ClientHttp2Session, ClientHttp2Stream, OutgoingHttpHeaders } from "node:http2";
import { connect } from "node:http2";
import { gzipSync } from "node:zlib";
import { METHODS } from "@quorate/wire/etcd";
import { etcdCallOf } from "../../packages/node/test/limits/etcd-requests.ts";
import {
  DATA,
  type Workload,
  INTERNAL_ERRORS,
  LARGE_KEY,
  type WorkloadContext,
} from "./greedy-plan.ts";
import { createGenerator } from "./native-workloads.ts";

const WINDOW_BYTES = 1024 * 1024;
const LIST = METHODS.Range.request.frame(DATA);
const LIST_AS_JSON = JSON.stringify({
  key: DATA.key.toString("base64"),
  range_end: DATA.rangeEnd.toString("base64"),
});
/** A transaction with a million empty compares, in 2 kB. */
const BOMB = compressed(Buffer.alloc(2_000_000, Buffer.of(0x0a, 0)));

export const ETCD_WORKLOADS: Readonly<Record<string, Workload>> = {
  "etcd-lists": async (context) => {
    const session = await open(context);
    const lists = Array.from({ length: 2 }, async () => {
      const status = await readGrpcStatus(call(session, METHODS.Range.path).end(LIST));
      context.count(status === "0" ? "etcd lists" : `etcd lists with status ${status}`);
    });
    await Promise.all(lists);
  },

  "etcd-unread": async (context) => {
    const inTransaction = METHODS.Txn.request.frame({ success: [{ requestRange: DATA }] });
    const sorted = METHODS.Range.request.frame({ ...DATA, sortOrder: 2, sortTarget: 4 });
    const large = METHODS.Range.request.frame({ key: LARGE_KEY });
    for (let at = 0; at < 4; at++) {
      const session = await open(context, 0);
      call(session, METHODS.Range.path).end(at === 0 ? sorted : LIST);
      if (at === 1) call(session, METHODS.Txn.path).end(inTransaction);
      if (at === 2) {
        call(session, "/v3/kv/range", { "content-type": "application/json" }).end(LIST_AS_JSON);
      }
      for (let get = 0; get < 100; get++) call(session, METHODS.Range.path).end(large);
    }
  },

  "etcd-watches": async (context) => {
    const { path, request } = METHODS.Watch;
    const idle = request.frame({ createRequest: { key: Buffer.from("key-idle") } });
    const replay = request.frame({ createRequest: { ...DATA, startRevision: context.revision } });
    call(await open(context), path)
      .resume()
      .write(Buffer.concat(Array.from({ length: 10_000 }, () => idle)));
    const unread = await open(context, 0);
    for (let at = 0; at < 100; at++) call(unread, path).write(replay);
  },

  "etcd-bombs": async (context) => {
    const session = await open(context);
    for (let at = 0; at < 10; at++) {
      call(session, METHODS.Txn.path, { "grpc-encoding": "gzip" }).resume().end(BOMB);
    }
  },

  /** Each announces a request of 1.5 MB, and sends a part of it. */
  "etcd-unfinished": async (context) => {
    const put = METHODS.Put.request.frame({ key: LARGE_KEY, value: Buffer.alloc(1_500_000) });
    const session = await open(context);
    for (let at = 0; at < 100; at++) {
      call(session, METHODS.Put.path).write(put.subarray(0, 100_000));
    }
  },

  "etcd-generated": async (context) => {
    const [session, generator] = [await open(context), createGenerator(context)];
    const calls = Array.from({ length: 100 }, async () => {
      const request = generator.oneOf(["Put", "Delete", "Txn", "LeaseGrant", "LeaseRevoke"]);
      const [name, message] = etcdCallOf(request);
      const method = METHODS[name];
      const status = await readGrpcStatus(
        call(session, method.path).end(method.request.frame(message)),
      );
      context.count(status === "13" ? INTERNAL_ERRORS : "etcd generated replies");
    });
    await Promise.all(calls);
  },

  "etcd-connections": async (context) => {
    for (let at = 0; at < 60 && !context.signal.aborted; at++) await open(context);
  },
};

/** With a window of 0, the client reads no reply. */
async function open(
  { node, tls, signal }: WorkloadContext,
  windowBytes = WINDOW_BYTES,
): Promise<ClientHttp2Session> {
  const settings = { initialWindowSize: windowBytes };
  const session = connect(`https://${node.etcd}`, { ...tls, settings, maxSessionMemory: 1024 });
  session.on("error", () => undefined);
  signal.addEventListener("abort", () => session.destroy());
  await once(session, "remoteSettings", { signal });
  session.setLocalWindowSize(4 * WINDOW_BYTES);
  return session;
}

function call(
  session: ClientHttp2Session,
  path: string,
  headers: OutgoingHttpHeaders = {},
): ClientHttp2Stream {
  const defaults = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
  return session.request({ ...defaults, te: "trailers", ...headers }).on("error", () => undefined);
}

/** Reads and discards the reply. */
function readGrpcStatus(stream: ClientHttp2Stream): Promise<string> {
  let status = "none";
  const recordStatus = (headers: OutgoingHttpHeaders): void => {
    status = String(headers["grpc-status"] ?? status);
  };
  stream.on("response", recordStatus).on("trailers", recordStatus).resume();
  return new Promise((resolve) => void stream.once("close", () => resolve(status)));
}

function compressed(message: Buffer): Buffer {
  const frame = Buffer.concat([Buffer.of(1, 0, 0, 0, 0), gzipSync(message)]);
  frame.writeUInt32BE(frame.length - 5, 1);
  return frame;
}
