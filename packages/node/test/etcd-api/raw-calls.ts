/* Calls that a well-behaved gRPC client would not make. */
import { once } from "node:events";
import type { ClientHttp2Session, ClientHttp2Stream, OutgoingHttpHeaders } from "node:http2";
import { connect } from "node:http2";
import type { TestContext } from "node:test";

export async function rawSession(t: TestContext, endpoint: string): Promise<ClientHttp2Session> {
  const session = connect(`http://${endpoint}`, { maxSessionMemory: 1024 });
  session.on("error", () => undefined);
  t.after(() => session.destroy());
  await once(session, "remoteSettings");
  return session;
}

/** Nothing reads its response. */
export function rawCall(
  session: ClientHttp2Session,
  path: string,
  headers: OutgoingHttpHeaders = {},
): ClientHttp2Stream {
  const grpc = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
  return session.request({ ...grpc, ...headers }).on("error", () => undefined);
}

/** Discards the responses, and returns the status as `code message`. */
export function statusOf(stream: ClientHttp2Stream): Promise<string> {
  return new Promise((resolve) => {
    const read = ({
      "grpc-status": code,
      "grpc-message": text = "",
    }: OutgoingHttpHeaders): void => {
      if (code !== undefined) resolve(`${String(code)} ${decodeURIComponent(String(text))}`.trim());
    };
    stream.on("response", read).on("trailers", read).resume();
    stream.on("close", () => resolve("reset"));
  });
}

/** The five bytes before a message. */
export function prefixOf(length: number, isCompressed = false): Buffer {
  const prefix = Buffer.from([Number(isCompressed), 0, 0, 0, 0]);
  prefix.writeUInt32BE(length, 1);
  return prefix;
}

/** Resolves once the server has read all that was sent before, as far as flow control let it through. */
export function pinged(session: ClientHttp2Session): Promise<void> {
  return new Promise((resolve, reject) => {
    session.ping((error) => (error === null ? resolve() : reject(error)));
  });
}
