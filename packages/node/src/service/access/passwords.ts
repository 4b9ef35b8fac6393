import type { AccessChange, AuthenticateRequest, Principal } from "@quorate/wire";
import { LIMITS, PASSWORD_MAX_BYTES } from "@quorate/wire";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Refusal } from "../refusal.ts";
import { FailureBudget } from "./failure-budget.ts";
import { HashQueue } from "./hash-queue.ts";
import { hashPassword, verifyPassword } from "./password-hash.ts";
import { sourceKey } from "./source-key.ts";

/**
 * An unknown user gets the same error as a wrong password, so that the error does not show which
 * users exist.
 */
const BAD_CREDENTIALS: Refusal = {
  code: "unauthenticated",
  message: "the user name or password is wrong",
};

const HASH_QUEUE_FULL: Refusal = {
  code: "overloaded",
  message: "too many passwords are waiting to be checked on this node; retry shortly",
};

const TOO_MANY_FAILURES: Refusal = {
  code: "overloaded",
  message:
    "too many logins from this address have failed; check the password, and retry in a second",
};

/** Checks and hashes passwords, one at a time and off the event loop. */
export class Passwords {
  readonly #store: Pick<KvStateMachine, "access">;
  readonly #clock: Clock;
  readonly #queue: HashQueue;
  readonly #failedLoginLimiter: FailureBudget;

  constructor(store: Pick<KvStateMachine, "access">, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
    this.#queue = new HashQueue(clock);
    this.#failedLoginLimiter = new FailureBudget(clock);
  }

  /**
   * Verifies a login. `address` is the client's, and is used to limit failed attempts. Calls `done`
   * exactly once, possibly synchronously.
   */
  check(
    { user, password }: AuthenticateRequest,
    address: string,
    done: (result: Principal | Refusal) => void,
  ): void {
    const source = sourceKey(address);
    const refusal = validatePassword(password) ?? this.#checkFailureLimit(source);
    if (refusal !== null) {
      done(refusal);
      return;
    }
    const verify = async (): Promise<Principal | Refusal> => {
      // Check the failure limit again: logins that were queued together all passed it before any of
      // them had failed.
      if (this.#failedLoginLimiter.isExhausted(source)) return TOO_MANY_FAILURES;
      const stored = this.#store.access.passwordOf(user);
      const isMatch = await verifyPassword(password, stored?.hash ?? null);
      // The password may have been changed while it was checked.
      const version = this.#store.access.passwordOf(user)?.version;
      if (isMatch && version !== undefined && version === stored?.version) {
        return { kind: "user", name: user, credential: { kind: "password", version } };
      }
      this.#failedLoginLimiter.noteFailure(source);
      return BAD_CREDENTIALS;
    };
    this.#enqueue<Principal | Refusal>(source, verify, done);
  }

  /**
   * Replaces each plaintext password in `changes` with its hash. Calls `done` exactly once,
   * possibly synchronously, with the resulting changes or a refusal.
   */
  hashAll(
    changes: readonly AccessChange[],
    address: string,
    done: (result: AccessChange[] | Refusal) => void,
  ): void {
    const passwordsToHash = changes.flatMap((change, at) =>
      "password" in change && change.password !== null
        ? [{ at, change, password: change.password }]
        : [],
    );
    const refusal = validatePasswords(passwordsToHash.map(({ password }) => password));
    const hashedChanges = [...changes];
    const hashNext = (): void => {
      const next = passwordsToHash.shift();
      if (next === undefined) {
        done(hashedChanges);
        return;
      }
      const hash = (): Promise<string> => hashPassword(next.password);
      this.#enqueue(sourceKey(address), hash, (result) => {
        if (typeof result !== "string") {
          done(result);
          return;
        }
        hashedChanges[next.at] = { ...next.change, password: result };
        hashNext();
      });
    };
    if (refusal === null) hashNext();
    else done(refusal);
  }

  #checkFailureLimit(source: string): Refusal | null {
    return this.#failedLoginLimiter.isExhausted(source) ? TOO_MANY_FAILURES : null;
  }

  #enqueue<Result>(
    source: string,
    work: () => Promise<Result>,
    done: (result: Result | Refusal) => void,
  ): void {
    this.#queue.add(source, {
      reject: () => this.#clock.soon(() => done(HASH_QUEUE_FULL)),
      run: (releaseQueue) => {
        const deliverResult = (result: Result | Refusal): void => {
          // Schedule `done` with `clock.soon`, because `done` may throw. Inside this promise
          // handler, an exception would become an unhandled rejection. When the node is embedded in
          // another program, `clock.soon` catches the exception and stops only the node, not the
          // whole program.
          this.#clock.soon(() => done(result));
          releaseQueue();
        };
        work().then(deliverResult, () => deliverResult(HASH_FAILED));
      },
    });
  }
}

/** Omits the crypto library's error message, which may quote the password. */
const HASH_FAILED: Refusal = {
  code: "overloaded",
  message: "this node could not hash the password, probably for lack of memory; use another node",
};

function validatePasswords(passwords: readonly string[]): Refusal | null {
  if (passwords.length <= LIMITS.requestPasswords.value) {
    return passwords.map(validatePassword).find((refusal) => refusal !== null) ?? null;
  }
  const message = `one request can set at most ${LIMITS.requestPasswords.value} passwords: split the request`;
  return { code: "tooLarge", message };
}

function validatePassword(password: string): Refusal | null {
  if (password === "") return { code: "invalid", message: "a password must not be empty" };
  if (Buffer.byteLength(password) > PASSWORD_MAX_BYTES) {
    return { code: "tooLarge", message: `a password has at most ${PASSWORD_MAX_BYTES} bytes` };
  }
  return null;
}
