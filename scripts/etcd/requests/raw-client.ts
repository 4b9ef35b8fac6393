/* A client that sends given bytes, and keeps each reply as it came. */
import * as http from "node:http";
import * as http2 from "node:http2";
import * as https from "node:https";
import type { Writable } from "node:stream";
import { GRPC_PREFIX_BYTES, METHODS, type MethodName } from "@quorate/wire/etcd";
import { protobufText } from "./reply-text.ts";

export interface RawRequest {
  readonly api: "grpc" | "json";
  readonly name: MethodName;
  /** Default: the method's. */
  readonly path?: string;
  readonly messages: readonly Buffer[];
}

const IDLE_TIMEOUT_MS = 60_000;

/** One call. Its text has a line for each response, and one for the status. */
export class RawCall {
  text = "";
  isEnded = false;
  #wake = (): void => undefined;
  readonly #output: Writable;
  readonly #api: RawRequest["api"];

  constructor(output: Writable, api: RawRequest["api"]) {
    this.#output = output;
    this.#api = api;
    output.on("error", (error) => this.add(`${error.message}\n`, true));
  }

  add(text: string, isLast = false): void {
    if (!this.isEnded) this.text += text;
    this.isEnded ||= isLast;
    this.#wake();
  }

  send(message: Buffer): void {
    const prefix = Buffer.alloc(this.#api === "grpc" ? GRPC_PREFIX_BYTES : 0);
    if (prefix.length > 0) prefix.writeUInt32BE(message.length, 1);
    this.#output.write(Buffer.concat([prefix, message]));
  }

  halfClose(): void {
    this.#output.end();
  }

  /**
   * Waits until `isDone` is true or the call ends. Returns false if nothing arrives for
   * `idleTimeoutMs`.
   */
  async waitFor(isDone: (text: string) => boolean, idleTimeoutMs: number): Promise<boolean> {
    while (!this.isEnded && !isDone(this.text)) {
      const hasData = await new Promise<boolean>((resolve) => {
        const timer = setTimeout(resolve, idleTimeoutMs, false);
        this.#wake = (): void => resolve(Boolean(timer.close()));
      });
      if (!hasData) return false;
    }
    return true;
  }

  /** Like {@link waitFor}, but a timeout is appended to the text, so that it shows as a difference. */
  async until(isDone: (text: string) => boolean): Promise<void> {
    if (!(await this.waitFor(isDone, IDLE_TIMEOUT_MS))) this.add("no reply\n", true);
  }

  cancel(): void {
    this.isEnded = true;
    this.#output.destroy();
  }
}

export class RawClient implements Disposable {
  token: string | null = null;
  readonly #url: string;
  readonly #session: http2.ClientHttp2Session;
  readonly #agent: http.Agent;

  /** `ca` is for an `https://` URL. */
  constructor(url: string, ca?: string) {
    this.#url = url;
    this.#session = http2.connect(url, { ca }).on("error", () => undefined);
    this.#agent = new (ca === undefined ? http : https).Agent({ keepAlive: true, ca });
  }

  /** Sends the messages, and leaves the call open. The gateway reads a whole body before it replies. */
  open(request: RawRequest): RawCall {
    const call = request.api === "grpc" ? this.#openGrpc(request) : this.#openJson(request);
    for (const message of request.messages) call.send(message);
    if (request.api === "json" || request.name !== "Watch") call.halfClose();
    return call;
  }

  async sendRequest(request: RawRequest): Promise<string> {
    const call = this.open(request);
    await call.until(() => false);
    return call.text;
  }

  #openGrpc({ name, path = METHODS[name].path }: RawRequest): RawCall {
    const stream = this.#session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      te: "trailers",
      ...(this.token !== null && { token: this.token }),
    });
    const call = new RawCall(stream, "grpc");
    let status = "no status";
    const recordStatus = (headers: http2.IncomingHttpHeaders): void => {
      const message = decodeURIComponent(String(headers["grpc-message"] ?? ""));
      if ("grpc-status" in headers) status = `status ${String(headers["grpc-status"])} ${message}`;
    };
    let unread = Buffer.alloc(0);
    stream.on("response", recordStatus).on("trailers", recordStatus);
    stream.on("end", () => call.add(`${status}\n`, true));
    stream.on("data", (chunk: Buffer) => {
      unread = Buffer.concat([unread, chunk]);
      while (unread.length >= GRPC_PREFIX_BYTES) {
        const end = GRPC_PREFIX_BYTES + unread.readUInt32BE(1);
        if (unread.length < end) return;
        const body = unread.subarray(GRPC_PREFIX_BYTES, end);
        unread = unread.subarray(end);
        call.add(`${protobufText(METHODS[name].response, body)}\n`);
      }
    });
    return call;
  }

  #openJson({ name, path = `/v3/${METHODS[name].routes[0]}`, messages }: RawRequest): RawCall {
    const headers = {
      "content-length": Buffer.concat(messages).length,
      ...(this.token !== null && { authorization: this.token }),
    };
    const { request } = this.#url.startsWith("https:") ? https : http;
    const outgoing = request(this.#url + path, { method: "POST", agent: this.#agent, headers });
    const call = new RawCall(outgoing, "json");
    outgoing.on("response", (response) => {
      call.add(`HTTP ${response.statusCode} ${response.headers["content-type"]}\n`);
      response.setEncoding("utf8").on("data", (text: string) => call.add(text));
      response.on("end", () => call.add("", true)).on("error", () => call.add("aborted\n", true));
    });
    return call;
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
    this.#agent.destroy();
  }
}
