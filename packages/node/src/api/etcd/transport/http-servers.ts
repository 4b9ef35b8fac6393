/* Node's two HTTP servers, on sockets that the port has already accepted. */
import type { IncomingHttpHeaders, Server } from "node:http";
import type { ServerHttp2Stream, ServerOptions } from "node:http2";
import type { Duplex } from "node:stream";
import type { ApiConnection } from "./api-connection.ts";
import type { Exchange } from "./exchange.ts";
import { mendFirstRequest } from "./first-request.ts";
import { isGone } from "./grpc-wire.ts";
import { ANONYMOUS_CALLS_MAX, CALLS_MAX, HEADERS_MAX_BYTES, PIPELINED_MAX } from "./limits.ts";

/** The connection's flow control window. Each stream has its own, of 64 KiB. */
const WINDOW_BYTES = 4 * 1024 * 1024;

const HTTP2_OPTIONS: ServerOptions = {
  // In MB. Above it Node.js refuses new calls, although the client merely has large replies to read.
  maxSessionMemory: 4096,
  // By default, a client that cancels 1,000 calls at once loses its connection, with all its watches.
  streamResetBurst: 16 * CALLS_MAX,
  streamResetRate: 4 * CALLS_MAX,
};

export interface HttpHandlers {
  onGrpc(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, from: ApiConnection): void;
  onExchange(exchange: Exchange, from: ApiConnection): void;
}

const ignore = (): void => undefined;

export class HttpServers {
  readonly #handlers: HttpHandlers;
  readonly #http1: Server;
  readonly #clients = new WeakMap<Duplex, Http1Client>();

  constructor(handlers: HttpHandlers) {
    this.#handlers = handlers;
    this.#http1 = this.#createHttp1();
  }

  serveHttp1(connection: ApiConnection): void {
    const { stream } = connection.socket;
    const client: Http1Client = { connection, pendingCount: 0, isDraining: false };
    connection.drain = () => {
      client.isDraining = true;
      if (client.pendingCount === 0) stream.destroySoon();
    };
    this.#clients.set(stream, client);
    this.#http1.emit("connection", stream);
    stream.resume();
  }

  serveHttp2(connection: ApiConnection, isKnown: () => boolean): void {
    if (connection.isEncrypted) return this.#openSession(connection, isKnown);
    let isDraining = false;
    connection.drain = () => {
      isDraining = true;
      stopWaiting();
    };
    const stopWaiting = mendFirstRequest(connection.socket.stream, () => {
      this.#openSession(connection, isKnown);
      // A request that has already arrived is read in the next tick, and must not be refused.
      if (isDraining) setImmediate(() => connection.drain());
    });
  }

  #openSession(connection: ApiConnection, isKnown: () => boolean): void {
    let isAnonymous = !isKnown();
    const settings = {
      maxConcurrentStreams: isAnonymous ? ANONYMOUS_CALLS_MAX : CALLS_MAX,
      maxHeaderListSize: HEADERS_MAX_BYTES,
    };
    // An `import` would load it with every embedded node, because that library is a single file.
    const session = process
      .getBuiltinModule("node:http2")
      .performServerHandshake(connection.socket.stream, { ...HTTP2_OPTIONS, settings });
    session.on("error", ignore).on("close", () => connection.socket.stream.destroySoon());
    session.once("connect", () => session.destroyed || session.setLocalWindowSize(WINDOW_BYTES));
    const raiseLimit = (): void => {
      if (!isAnonymous || !isKnown() || session.destroyed) return;
      isAnonymous = false;
      session.settings({ ...settings, maxConcurrentStreams: CALLS_MAX });
    };
    session.on("stream", (stream, headers) => {
      stream.on("error", ignore);
      // Authentication may have been turned off.
      raiseLimit();
      // Node.js keeps a stream that was reset without an error until it is read, outside HTTP/2's limit.
      if (connection.calls.size >= 2 * CALLS_MAX) {
        connection.disconnect();
      } else if (headers["content-type"]?.startsWith("application/grpc") === true) {
        this.#handlers.onGrpc(stream, headers, connection);
      } else {
        this.#handlers.onExchange(exchangeOf(stream, headers), connection);
      }
    });
    connection.drain = () => session.close();
    connection.onLogin = raiseLimit;
  }

  #createHttp1(): Server {
    const options = {
      maxHeaderSize: HEADERS_MAX_BYTES,
      requireHostHeader: false,
      // A watch lasts for ever. And a client cannot safely retry a write that meets a closing socket.
      requestTimeout: 0,
      keepAliveTimeout: 0,
    };
    return process.getBuiltinModule("node:http").createServer(options, (request, response) => {
      const client = this.#clients.get(request.socket);
      if (client === undefined || client.connection.isClosed) return;
      const { connection } = client;
      client.pendingCount += 1;
      if (client.pendingCount > PIPELINED_MAX) return connection.disconnect();
      request.on("error", ignore);
      response.on("error", ignore).on("close", () => {
        client.pendingCount -= 1;
        if (client.isDraining) connection.drain();
      });
      const { method = "", url: target = "", headers } = request;
      const respond: Exchange["respond"] = (status, sent) => {
        response.writeHead(status, client.isDraining ? { ...sent, connection: "close" } : sent);
      };
      const exchange = { method, target, headers, input: request, output: response, respond };
      this.#handlers.onExchange(exchange, connection);
    });
  }
}

interface Http1Client {
  readonly connection: ApiConnection;
  pendingCount: number;
  isDraining: boolean;
}

function exchangeOf(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): Exchange {
  return {
    method: String(headers[":method"]),
    target: String(headers[":path"]),
    headers,
    input: stream,
    output: stream,
    respond: (status, sent) => {
      if (!isGone(stream)) stream.respond({ ...sent, ":status": status });
    },
  };
}
