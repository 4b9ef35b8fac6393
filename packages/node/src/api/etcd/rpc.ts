/*
 * The interfaces through which the etcd services handle an RPC call. The transport implements them,
 * both for gRPC and for the JSON gateway.
 */
import type { Identity } from "@quorate/wire";
import type {
  EtcdError,
  Init,
  MethodName,
  Methods,
  RequestOf,
  ResponseOf,
} from "@quorate/wire/etcd";
import type { Account } from "../../budget/account.ts";
import type { Caller } from "../../service/request-context.ts";

/** One client's connection. All calls on the connection share this object. */
export interface ClientConnection {
  /** The client's `host:port`. */
  readonly address: string;
  readonly isEncrypted: boolean;
  /** The identity in the client's verified certificate, if any. */
  readonly identity: Identity | null;
  /** Calls `listener` when the connection closes, or immediately if it is already closed. */
  onClose(listener: () => void): void;
  /**
   * Records that `caller` has logged in on this connection. The connection counts as authenticated
   * while at least one of the recorded callers is still a valid user.
   */
  noteLogin(caller: Caller): void;
  /**
   * Calls `read` as soon as the connection can buffer a large reply, which may be immediately.
   * `read` should fetch the reply's data from the store.
   */
  whenWritable(read: () => void): void;
  /**
   * Reports how many bytes were just read from the store, so that the transport can limit the bytes
   * read in one event loop iteration.
   */
  noteStoreBytesRead(bytes: number): void;
}

export interface Call {
  readonly connection: ClientConnection;
  /**
   * Counts the memory that this call holds against the node's memory limit. The account depends on
   * which user makes the call, and not on the connection, because one connection from a proxy
   * carries the calls of many users.
   */
  readonly account: Account;
  /** The auth token, from the request's `token` or `authorization` header. */
  readonly token: string | null;
  /** The client would rather fail than wait for an election. */
  readonly requiresLeader: boolean;
  /** The time, on the node's clock, at which the transport ends the call. */
  readonly deadlineMs: number | null;
  /** The encoded size of the request of a unary call. */
  readonly requestBytes: number;
  /**
   * Whether the call was completed, cancelled or timed out. After that, nothing more reaches the
   * client.
   */
  readonly isEnded: boolean;
  /**
   * When the client's last request arrived. Null unless the client has half-closed its HTTP/1.1
   * connection (closed only its sending side). Such a client may still be waiting for the reply, or
   * may have given up.
   */
  readonly halfClosedRequestAtMs: number | null;
  /**
   * Calls `listener` when the call ends, or immediately if it has already ended. Returns a function
   * that removes the listener.
   */
  onEnd(listener: () => void): () => void;
  /**
   * Reports that this Lock or Campaign call has written its key, and now only waits for other
   * clients. The call then no longer counts against the limit on large requests in progress.
   */
  noteWaitingForLock(): void;
  readonly encoding: "grpc" | "json";
  /**
   * Sends the next part of a unary reply. It is meant for handlers that do their own encoding and
   * memory accounting. The last part ends the call. `onSent` is called once `bytes` are no longer
   * needed, even if the client has gone.
   */
  sendReplyPart(bytes: Buffer, isLast: boolean, onSent: () => void): void;
}

/** The responses of a streaming call. */
export interface ResponseStream<Response> {
  /** False while the client reads too slowly. A service should then delay its responses if it can. */
  readonly isWritable: boolean;
  /** Encodes `response` before it returns. Does nothing once the call has ended. */
  send(response: Init<Response>): void;
  readonly encoding: Call["encoding"];
  /**
   * Sends the next bytes of a response that the service has already encoded. Does nothing once the
   * call has ended.
   */
  write(bytes: Buffer): void;
  /** Sets the function to call whenever the stream becomes writable again. */
  onDrain(listener: () => void): void;
  /** Pauses or resumes reading the client's requests, to apply backpressure. */
  setPaused(isPaused: boolean): void;
  /** Ends the call, successfully unless `error` is given. */
  end(error?: EtcdError): void;
}

/** The memory that one request counts against the node's memory limit, until `release` is called. */
export interface RequestMemoryCharge {
  release(): void;
}

/** Receives the requests of a bidirectional call, in order. */
export interface RequestStream<Request> {
  /**
   * Receives one request. Its size counts against the node's memory limit until `memory` is
   * released or the call ends.
   */
  onRequest(request: Request, memory?: RequestMemoryCharge): void;
  /** The client sends no more requests, but still reads. */
  onHalfClose(): void;
}

/**
 * Serves one method. It fails the call by throwing an `EtcdError`. Any other error is a bug, which
 * the transport logs and reports as `Internal`.
 */
export type Handler<Name extends MethodName> = {
  unary: (request: RequestOf<Name>, call: Call) => Promise<Init<ResponseOf<Name>>>;
  /** The call ends when the promise settles. */
  serverStream: (
    request: RequestOf<Name>,
    call: Call,
    responses: ResponseStream<ResponseOf<Name>>,
  ) => Promise<void>;
  /** No request is delivered before the promise resolves. */
  bidirectional: (
    call: Call,
    responses: ResponseStream<ResponseOf<Name>>,
  ) => Promise<RequestStream<RequestOf<Name>>>;
}[Methods[Name]["kind"]];

export type Handlers<Names extends MethodName = MethodName> = {
  readonly [Name in Names]: Handler<Name>;
};
