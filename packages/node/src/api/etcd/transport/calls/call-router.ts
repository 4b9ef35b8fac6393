import type { IncomingHttpHeaders } from "node:http";
import type { ServerHttp2Stream } from "node:http2";
import type { MethodName } from "@quorate/wire/etcd";
import { Code, EtcdError, METHODS } from "@quorate/wire/etcd";
import type { Handlers } from "../../rpc.ts";
import { ApiCall, type CallContext, type CallTransport, type Route } from "./api-call.ts";
import type { ApiConnection } from "../api-connection.ts";
import { type Exchange, reply } from "../exchange.ts";
import { GatewayCallTransport, replyWithJsonError } from "./gateway-wire.ts";
import { GrpcWire, refuseGrpc } from "./grpc-wire.ts";
import { withWriteProgress } from "./sliced-wire.ts";

/**
 * Requests from browsers are refused, because any web page can make a browser post to a port on its
 * user's machine or network.
 */
const BROWSER_REQUEST_ERROR = new EtcdError(
  Code.permissionDenied,
  "quorate: requests from web pages are refused (this one has an Origin header)",
);

/** Routes each etcd request, from gRPC or the JSON gateway, to the handler of its RPC method. */
export class CallRouter {
  readonly #context: CallContext;
  readonly #byGrpcPath = new Map<unknown, Route>();
  readonly #byGatewayPath = new Map<string, Route>();

  constructor(handlers: Partial<Handlers>, context: CallContext) {
    this.#context = context;
    for (const name of Object.keys(METHODS) as MethodName[]) {
      const method = METHODS[name] as Route["method"];
      const unimplemented = (): Promise<never> => Promise.reject(unknownMethod(method.path));
      const handler = (handlers[name] ?? unimplemented) as Route["handler"];
      const route: Route = { name, metricsLabel: `etcd.${name}`, method, handler };
      this.#byGrpcPath.set(method.path, route);
      for (const path of method.routes) this.#byGatewayPath.set(path, route);
    }
  }

  serveGrpc(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    connection: ApiConnection,
  ): void {
    const route = this.#byGrpcPath.get(headers[":path"]);
    if (route === undefined) return refuseGrpc(stream, unknownMethod(String(headers[":path"])));
    this.#start(route, new GrpcWire(stream, headers, route.method.response), connection);
  }

  /** `path` is what follows `/v3/`. */
  serveJson(exchange: Exchange, path: string, connection: ApiConnection): void {
    const route = this.#byGatewayPath.get(path);
    if (route === undefined) {
      replyWithJsonError(exchange, new EtcdError(Code.notFound, "Not Found"));
    } else if (exchange.method !== "POST") {
      reply(exchange, 405, "use POST\n", { allow: "POST" });
    } else if (exchange.headers.origin !== undefined) {
      replyWithJsonError(exchange, BROWSER_REQUEST_ERROR);
    } else {
      this.#start(
        route,
        new GatewayCallTransport(exchange, route.method, this.#context.gate.maxTxnOps),
        connection,
      );
    }
  }

  /**
   * Starts the call. `Watch` and `Observe` streams report progress while writing a large response,
   * so that a client that reads slowly is not mistaken for a stalled one.
   */
  #start(route: Route, transport: CallTransport, connection: ApiConnection): void {
    const isStream = route.name === "Watch" || route.name === "Observe";
    const callTransport = isStream
      ? withWriteProgress(transport, () => call.account.noteProgress())
      : transport;
    const call: ApiCall = new ApiCall(route, callTransport, connection, this.#context);
    call.start();
  }
}

function unknownMethod(path: string): EtcdError {
  const lastSlash = path.lastIndexOf("/");
  const service = path.slice(1, lastSlash);
  const text = Object.values(METHODS).some((method) => method.path.startsWith(`/${service}/`))
    ? `unknown method ${path.slice(lastSlash + 1)} for service ${service}`
    : `unknown service ${service}`;
  return new EtcdError(Code.unimplemented, text);
}
