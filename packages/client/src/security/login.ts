import {
  afterTurns,
  type Connection,
  ConnectionError,
  type ConnectionHandlers,
  deferred,
  type Dialing,
  type NetworkStack,
  type StackTimer,
} from "@quorate/wire/net";
import { ACCESS_CAPABILITY, type WireMessage } from "@quorate/wire";
import { AnswerError } from "../runtime/request-error.ts";

/** A node hashes one password at a time, so a login may wait behind many others. */
const LOGIN_TIMEOUT_MS = 10_000;

/** Nothing else is in flight during a login, so any id will do. */
const REQUEST_ID = 1;

interface LoginOptions {
  readonly address: string;
  readonly user: string;
  readonly password: string;
  readonly stack: NetworkStack;
  readonly handlers: ConnectionHandlers;
}

/**
 * A dial that also logs in. Its owner gets the connection only after the node has accepted the
 * password, so that no request can run as somebody else.
 */
export class Login implements Dialing {
  readonly #options: LoginOptions;
  readonly #dialing: Dialing;
  readonly #result = deferred<Connection>();
  #connection: Connection | null = null;
  #timer: StackTimer | null = null;
  #state: "waiting" | "accepted" | "failed" = "waiting";
  /** Calls of the owner's handlers, postponed until it has the connection. Null from then on. */
  #held: (() => void)[] | null = [];

  /** @param dial must verify the node with TLS. */
  constructor(options: LoginOptions, dial: (handlers: ConnectionHandlers) => Dialing) {
    const { handlers } = options;
    this.#options = options;
    // A caller that cancels need not handle the rejection.
    this.#result.promise.catch(() => undefined);
    this.#dialing = dial({
      onMessage: (message) => this.#receive(message),
      onBatchEnd: () => this.#pass(() => handlers.onBatchEnd()),
      onDrain: () => this.#pass(() => handlers.onDrain?.()),
      onClose: (error) => {
        this.#fail(error ?? this.#error("closed", "the connection closed during the login"));
        this.#pass(() => handlers.onClose(error));
      },
    });
    this.#dialing.connected.then((connection) => this.#send(connection), this.#result.reject);
  }

  get connected(): Promise<Connection> {
    return this.#result.promise;
  }

  isAccepted(): boolean {
    return this.#dialing.isAccepted();
  }

  isResolving(): boolean {
    return this.#dialing.isResolving?.() === true;
  }

  cancel(): void {
    this.#dialing.cancel();
    this.#fail(this.#error("closed", "the connection attempt was canceled"));
  }

  #send(connection: Connection): void {
    const { user, password, stack } = this.#options;
    this.#connection = connection;
    if (this.#state === "failed") {
      connection.close();
    } else if (connection.remoteHello.capabilities.includes(ACCESS_CAPABILITY)) {
      connection.send({ type: "Authenticate", requestId: REQUEST_ID, user, password });
      this.#timer = afterTurns(stack, LOGIN_TIMEOUT_MS, () =>
        this.#fail(this.#error("timeout", `no answer to the login within ${LOGIN_TIMEOUT_MS} ms`)),
      );
    } else {
      this.#fail(this.#error("protocol", "this node runs a release without users; upgrade it"));
    }
  }

  #receive(message: WireMessage): void {
    const { address, user, handlers, stack } = this.#options;
    if (this.#held === null) {
      handlers.onMessage(message);
    } else if (this.#state !== "waiting" || this.#connection === null) {
      this.#pass(() => handlers.onMessage(message));
    } else if (message.type === "AuthenticateReply") {
      this.#state = "accepted";
      this.#timer?.cancel();
      this.#result.resolve(this.#connection);
      stack.soon(() => this.#release());
    } else if (message.type === "ErrorReply") {
      const cause = new AnswerError(message);
      const text = `cannot log in as ${user}: ${cause.message}`;
      this.#fail(new ConnectionError("closed", address, { message: text, cause }));
    } else {
      this.#pass(() => handlers.onMessage(message));
    }
  }

  #pass(call: () => void): void {
    if (this.#held === null) call();
    else if (this.#state !== "failed") this.#held.push(call);
  }

  #release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const call of held) call();
  }

  #fail(error: ConnectionError): void {
    if (this.#state !== "waiting") return;
    this.#state = "failed";
    this.#timer?.cancel();
    this.#connection?.close();
    this.#result.reject(error);
  }

  #error(kind: ConnectionError["kind"], message: string): ConnectionError {
    const accepted = kind === "timeout";
    return new ConnectionError(kind, this.#options.address, { message, accepted });
  }
}
