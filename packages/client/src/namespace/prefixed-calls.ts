import type { SessionOperation } from "@quorate/wire";
import type { CallContext } from "../connection/call.ts";
import type { CallRequest } from "../connection/call-request.ts";
import { type ClientCalls, type ClientPart, orRejected } from "../connection/client-calls.ts";
import type { PassedOptions, RequestLimits } from "../arguments/options-argument.ts";
import type { RequestError } from "../runtime/request-error.ts";
import type { KeyPrefix } from "./key-prefix.ts";
import { addToRequest, removeFromReply } from "./translation.ts";

/**
 * The calls of a namespace. Reads, writes, locks and recipes all run unchanged on top of it, and
 * never see the prefix.
 */
export class PrefixedCalls implements ClientCalls {
  readonly context: CallContext;
  readonly timeoutMs: number;
  readonly #outer: ClientCalls;
  readonly #prefix: KeyPrefix;

  constructor(outer: ClientCalls, prefix: KeyPrefix) {
    this.context = outer.context;
    this.timeoutMs = outer.timeoutMs;
    this.#outer = outer;
    this.#prefix = prefix;
  }

  write<Result>(
    sizeBytes: number,
    limits: RequestLimits,
    build: (session: () => SessionOperation | null) => CallRequest<Result>,
  ): Promise<Result> {
    return this.#checked(
      build(() => null),
      () => this.#outer.write(sizeBytes, limits, (session) => this.#translated(build(session))),
    );
  }

  call<Result>(
    sizeBytes: number,
    limits: RequestLimits,
    request: CallRequest<Result>,
  ): Promise<Result> {
    return this.#checked(request, () =>
      this.#outer.call(sizeBytes, limits, this.#translated(request)),
    );
  }

  callUnthrottled<Result>(limits: RequestLimits, request: CallRequest<Result>): Promise<Result> {
    return this.#checked(request, () =>
      this.#outer.callUnthrottled(limits, this.#translated(request)),
    );
  }

  /** See {@link storedKey}. */
  stored(key: Uint8Array): Uint8Array {
    return storedKey(this.#outer, this.#prefix.add(key));
  }

  get revision(): number {
    return this.#outer.revision;
  }

  saw(revision: number): void {
    this.#outer.saw(revision);
  }

  takeUnreported(): RequestError | null {
    return this.#outer.takeUnreported();
  }

  limitsOf(options: PassedOptions): RequestLimits {
    return this.#outer.limitsOf(options);
  }

  add(part: ClientPart): void {
    this.#outer.add(part);
  }

  remove(part: ClientPart): void {
    this.#outer.remove(part);
  }

  /**
   * The prefix can make a key too long. That must fail now: the request is built when a connection
   * is ready, where nobody could catch the error.
   */
  #checked<Result>(request: CallRequest<Result>, send: () => Promise<Result>): Promise<Result> {
    return orRejected(() => {
      addToRequest(request.build(0), this.#prefix);
      return send();
    });
  }

  #translated<Result>(request: CallRequest<Result>): CallRequest<Result> {
    return {
      ...request,
      build: (requestId) => addToRequest(request.build(requestId), this.#prefix),
      read: (reply) => request.read(removeFromReply(reply, this.#prefix)),
    };
  }
}

/** The key with the prefixes of all its namespaces. @throws RequestError `tooLarge`. */
export function storedKey(calls: ClientCalls, key: Uint8Array): Uint8Array {
  return calls instanceof PrefixedCalls ? calls.stored(key) : key;
}
