/*
 * One connection to a node, through any of its three APIs. Every call resolves to the name of its
 * outcome.
 */
import { once } from "node:events";
import type { ClientHttp2Session, ClientHttp2Stream, OutgoingHttpHeaders } from "node:http2";
import { connect } from "node:http2";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { ClientReply } from "@quorate/wire";
import type { Message, MethodName } from "@quorate/wire/etcd";
import { LARGE_REVISIONS_CAPABILITY } from "@quorate/wire";
import { Code, EtcdClient, METHODS } from "@quorate/wire/etcd";
import type { TlsMaterial } from "@quorate/wire/net";
import { toJson } from "../../src/api/etcd/transport/encoding/json-codec.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { rawCall, statusOf } from "../etcd-api/raw-calls.ts";
import { adminOf, KEY } from "../security/secure-servers.ts";
import { bytes, clientHello, RawClient } from "../server/raw-client.ts";
import { etcdCallOf } from "./etcd-requests.ts";
import { type Request, TIMEOUT_MS } from "./limits-node.ts";
import { watchOf } from "./request-limits.ts";

export const APIS = ["native", "grpc", "json"] as const;
export type Api = (typeof APIS)[number];

/**
 * The outcome of a request that succeeded. Other outcomes have their names from the table of
 * limits.
 */
export const ACCEPTED = "accepted";

const ADMIN = adminOf(KEY);
export const ANONYMOUS: TlsMaterial = { ca: ADMIN.ca };
const WATCH = { createRequest: { key: bytes("watched") } };

export function replyOutcome(reply: ClientReply): string {
  if (reply.type !== "ErrorReply") return ACCEPTED;
  return reply.outcome === "notApplied" ? reply.code : `${reply.code}, outcome unknown`;
}

function statusOutcome(code: number): string {
  const name = Object.entries(Code).find(([, value]) => value === code)?.[0] ?? `code ${code}`;
  return code === 0 ? ACCEPTED : `${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}

export function connectRaw(server: QuorateServer, tls: TlsMaterial = ADMIN): Promise<RawClient> {
  const security = { clusterId: "test", material: () => tls };
  return RawClient.connect(
    server.listenAddress,
    clientHello({ capabilities: [LARGE_REVISIONS_CAPABILITY] }),
    security,
  );
}

export class ApiClient implements Disposable {
  readonly api: Api;
  readonly raw: RawClient;
  readonly session: ClientHttp2Session;
  readonly #etcd: EtcdClient;
  #watches: { send(): void; next(): Promise<string> } | null = null;

  private constructor(api: Api, raw: RawClient, etcdAddress: string, tls: TlsMaterial) {
    this.api = api;
    this.raw = raw;
    this.session = connect(`https://${etcdAddress}`, { ...tls, maxSessionMemory: 1024 });
    this.session.on("error", () => undefined);
    this.#etcd = new EtcdClient(etcdAddress, { tls });
  }

  static async connect(
    server: QuorateServer,
    api: Api,
    tls: TlsMaterial = ADMIN,
  ): Promise<ApiClient> {
    const client = new ApiClient(api, await connectRaw(server, tls), server.etcdAddress ?? "", tls);
    await once(client.session, "remoteSettings");
    return client;
  }

  async send(request: Request): Promise<string> {
    if (this.api === "native") {
      const reply = await this.raw.ask(request, TIMEOUT_MS);
      this.raw.replies.length = 0;
      return replyOutcome(reply);
    }
    const [name, message] = etcdCallOf(request);
    return await this.post(name, this.encode(name, message));
  }

  encode(name: MethodName, message: object): Buffer {
    const type = METHODS[name].request as Message<unknown>;
    if (this.api === "grpc") return type.frame(message as never);
    return Buffer.from(JSON.stringify(toJson(type, message)));
  }

  /** Calls a unary method of etcd's API with these bytes. */
  async post(name: MethodName, body: Buffer, headers: OutgoingHttpHeaders = {}): Promise<string> {
    const stream = this.open(name, headers).end(body);
    if (this.api === "grpc") return statusOutcome(Number.parseInt(await statusOf(stream), 10));
    return statusOutcome((JSON.parse(await text(stream)) as { code?: number }).code ?? 0);
  }

  open(name: MethodName, headers: OutgoingHttpHeaders = {}): ClientHttp2Stream {
    const { path, routes } = METHODS[name];
    if (this.api === "grpc") return rawCall(this.session, path, headers);
    const json = { ...headers, "content-type": "application/json" };
    return rawCall(this.session, `/v3/${routes[0]}`, json);
  }

  /** Opens `count` more watches. Returns the outcome of the first that fails. */
  async addWatches(count: number): Promise<string> {
    const watches = (this.#watches ??= this.#openWatches());
    for (let left = count; left > 0; left -= 500) {
      const length = Math.min(left, 500);
      for (let at = 0; at < length; at++) watches.send();
      for (let at = 0; at < length; at++) {
        const verdict = await watches.next();
        if (verdict !== ACCEPTED) return verdict;
      }
    }
    return ACCEPTED;
  }

  [Symbol.dispose](): void {
    this.raw.close();
    this.session.destroy();
    this.#etcd.close();
  }

  #openWatches(): { send(): void; next(): Promise<string> } {
    const { raw } = this;
    const verdict = (isCancelled: boolean): string =>
      isCancelled ? "cancels the watch" : ACCEPTED;
    if (this.api === "native") {
      return {
        send: () => void raw.send(watchOf(WATCH.createRequest.key)),
        next: async () =>
          replyOutcome(raw.replies.shift() ?? (await raw.until(() => raw.replies.shift()))),
      };
    }
    if (this.api === "grpc") {
      const call = this.#etcd.stream("Watch");
      return {
        send: () => call.send(WATCH),
        next: async () => verdict((await call.next())?.canceled ?? true),
      };
    }
    const [stream, request] = [this.open("Watch"), this.encode("Watch", WATCH)];
    const lines = createInterface(stream)
      .on("error", () => undefined)
      [Symbol.asyncIterator]();
    return {
      send: () => void stream.write(request),
      next: async () => verdict(String((await lines.next()).value).includes('"canceled":true')),
    };
  }
}
