import * as http from "node:http";
import * as https from "node:https";

export interface HttpRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | undefined;
  readonly signal: AbortSignal | undefined;
}

export interface HttpReply {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

/**
 * A request body is written in pieces of this size, and each finished write restarts the idle
 * timer. One large write would look stalled, because a TLS socket reports nothing until the whole
 * write is done.
 */
const UPLOAD_PIECE_BYTES = 64 * 1024;
/**
 * The slowest upload rate that the idle timeout tolerates: 128 kbit/s. Bytes that were written may
 * still sit in a kernel or proxy buffer, where their progress cannot be seen. So the idle timeout
 * is extended by the time needed to send them at this rate.
 */
const MIN_UPLOAD_BYTES_PER_MS = 16;

/**
 * Sends HTTP requests to one server. Unlike `fetch`, it can tell a slow transfer from a stalled
 * one.
 */
export class HttpTransport {
  /** Describes the server and its proxy for error messages. It contains no password. */
  readonly routeDescription: string;
  readonly #protocol: typeof http | typeof https;
  readonly #agent: http.Agent;
  readonly #idleTimeoutMs: number;

  constructor(server: URL, proxy: URL | null, idleTimeoutMs: number) {
    this.routeDescription =
      server.origin + (proxy === null ? "" : ` (through the proxy ${proxy.origin})`);
    this.#protocol = server.protocol === "https:" ? https : http;
    const proxyEnv = { HTTP_PROXY: proxy?.href, HTTPS_PROXY: proxy?.href };
    // The agent's timeout applies only to idle connections and to opening a proxy tunnel. Requests
    // have their own timer.
    this.#agent = new this.#protocol.Agent({ keepAlive: true, timeout: idleTimeoutMs, proxyEnv });
    this.#idleTimeoutMs = idleTimeoutMs;
  }

  /**
   * Sends a request, without following redirects. It times out only if the transfer makes no
   * progress.
   */
  exchange(url: URL, { body = new Uint8Array(0), ...options }: HttpRequest): Promise<HttpReply> {
    const contentLengthHeader = body.length === 0 ? {} : { "content-length": body.length };
    const headers = { ...options.headers, ...contentLengthHeader };
    const outgoing = this.#protocol.request(url, { ...options, headers, agent: this.#agent });
    const { promise, resolve, reject } = Promise.withResolvers<HttpReply>();
    let timer: NodeJS.Timeout | undefined;
    const restartIdleTimer = (bufferedBytes: number): void => {
      const waitMs = this.#idleTimeoutMs + bufferedBytes / MIN_UPLOAD_BYTES_PER_MS;
      clearTimeout(timer);
      timer = setTimeout(() => {
        reject(new Error(`the request made no progress for ${Math.round(waitMs / 1000)} s`));
        outgoing.destroy();
      }, waitMs).unref();
    };
    const writeFrom = (offset: number): void => {
      if (outgoing.destroyed) return;
      restartIdleTimer(offset);
      const piece = body.subarray(offset, offset + UPLOAD_PIECE_BYTES);
      if (piece.length === 0) outgoing.end();
      else outgoing.write(piece, () => writeFrom(offset + piece.length));
    };
    outgoing.on("error", reject).on("response", (incoming) => {
      const chunks: Buffer[] = [];
      restartIdleTimer(0);
      incoming.on("error", reject).on("data", (chunk: Buffer) => {
        chunks.push(chunk);
        restartIdleTimer(0);
      });
      incoming.on("end", () => {
        // The server may reject a request before its body is fully sent. Stop sending in that case.
        if (!outgoing.writableFinished) outgoing.destroy();
        const status = incoming.statusCode ?? 0;
        resolve({ status, headers: incoming.headers, body: Buffer.concat(chunks) });
      });
    });
    writeFrom(0);
    return promise.finally(() => clearTimeout(timer));
  }
}
