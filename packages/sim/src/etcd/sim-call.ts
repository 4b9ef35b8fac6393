/*
 * Simulates the gRPC transport of an etcd call, without sockets. Messages still pass through the
 * real codec.
 */
import type { Init, Message, MethodName, RequestOf, ResponseOf } from "@quorate/wire/etcd";
import { EtcdError, GRPC_PREFIX_BYTES, METHODS } from "@quorate/wire/etcd";
import { timedOutError } from "@quorate/node/internal/api/etcd/errors";
import type { Call, ClientConnection, Handlers } from "@quorate/node/internal/api/etcd/rpc";
import type { Account } from "@quorate/node/internal/budget/account";
import type { ServingNode } from "../machine/node-settings.ts";

/** A one-shot signal that notifies listeners when a call or connection ends. */
class EndSignal {
  isEnded = false;
  readonly #listeners = new Set<() => void>();

  onEnd(listener: () => void): () => void {
    if (this.isEnded) listener();
    else this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  end(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    for (const listener of this.#listeners) listener();
  }
}

export class SimConnection extends EndSignal implements ClientConnection {
  readonly address = "client:1";
  readonly isEncrypted = false;
  readonly identity = null;
  readonly node: ServingNode;
  readonly handlers: Partial<Handlers>;
  /** Tracks this connection's use of the node's memory budget. */
  readonly account: Account;

  constructor(node: ServingNode, handlers: Partial<Handlers>, name: string) {
    super();
    this.node = node;
    this.handlers = handlers;
    this.account = node.budget.openAccount({ kind: "user", name }, () => this.end());
    this.onEnd(() => this.account.close());
  }

  onClose(listener: () => void): void {
    this.onEnd(listener);
  }

  noteLogin(): void {}

  /**
   * Calls `read` at once. A real connection delays reading the store until it has buffer space for
   * the reply, but a simulated connection always has space.
   */
  whenWritable(read: () => void): void {
    read();
  }

  noteStoreBytesRead(): void {}
}

export class SimCall extends EndSignal implements Call {
  readonly connection: SimConnection;
  readonly account: Account;
  readonly token = null;
  readonly requiresLeader = false;
  readonly deadlineMs: number | null;
  halfClosedRequestAtMs: number | null = null;
  readonly requestBytes = 0;
  readonly encoding = "grpc";
  readonly #responseParts: Buffer[] = [];
  #isResponseComplete = false;

  constructor(connection: SimConnection, timeoutMs: number | null) {
    super();
    const { process } = connection.node;
    this.connection = connection;
    this.account = connection.account;
    this.deadlineMs = timeoutMs === null ? null : process.nowMs() + timeoutMs;
    if (timeoutMs !== null) process.after(timeoutMs, () => this.end());
    this.onEnd(connection.onEnd(() => this.end()));
  }

  noteWaitingForLock(): void {}

  sendReplyPart(bytes: Buffer, isLast: boolean, onSent: () => void): void {
    this.#responseParts.push(Buffer.from(bytes));
    this.#isResponseComplete = isLast;
    this.connection.node.process.soon(onSent);
    if (isLast) this.end();
  }

  /**
   * Returns the handler's response or `EtcdError`, even if the call has ended meanwhile. Any other
   * error is a bug, and is rethrown.
   */
  async unary<Name extends MethodName>(
    name: Name,
    request: Init<RequestOf<Name>>,
  ): Promise<ResponseOf<Name> | EtcdError> {
    const method = METHODS[name] as { request: Message<unknown>; response: Message<unknown> };
    const handler = this.connection.handlers[name] as (...args: unknown[]) => Promise<unknown>;
    try {
      const response = await handler(encodeAndDecode(method.request, request), this);
      if (this.#responseParts.length === 0) {
        return encodeAndDecode(method.response, response) as ResponseOf<Name>;
      }
      if (!this.#isResponseComplete) return timedOutError();
      const frame = Buffer.concat(this.#responseParts);
      return method.response.decode(frame.subarray(GRPC_PREFIX_BYTES)) as ResponseOf<Name>;
    } catch (error) {
      if (error instanceof EtcdError) return error;
      throw error;
    } finally {
      this.end();
    }
  }

  /** Sends keep-alives on one stream. Resolves to the responses that arrive before it ends. */
  async keepAlive(ids: readonly string[]): Promise<ResponseOf<"LeaseKeepAlive">[]> {
    const responses: ResponseOf<"LeaseKeepAlive">[] = [];
    try {
      const requestListener = await this.connection.handlers.LeaseKeepAlive?.(this, {
        isWritable: true,
        encoding: "grpc",
        write: () => undefined,
        send: (response) =>
          responses.push(encodeAndDecode(METHODS.LeaseKeepAlive.response, response)),
        onDrain: () => undefined,
        setPaused: () => undefined,
        end: () => this.end(),
      });
      for (const id of ids) requestListener?.onRequest({ id });
      requestListener?.onHalfClose();
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.end();
    }
    await new Promise<void>((resolve) => void this.onEnd(resolve));
    return responses;
  }
}

function encodeAndDecode<T>(messageCodec: Message<T>, message: unknown): T {
  return messageCodec.decode(messageCodec.frame(message as Init<T>).subarray(GRPC_PREFIX_BYTES));
}
