import type { AccessChange, AuthenticateRequest, Principal } from "@quorate/wire";
import { LIMITS, PASSWORD_MAX_BYTES } from "@quorate/wire";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Refusal } from "../refusal.ts";
import { FailureBudget } from "./failure-budget.ts";
import { HashQueue } from "./hash-queue.ts";
import { hashPassword, verifyPassword, whyNoPasswords } from "./password-hash.ts";
import { sourceOf } from "./source-of.ts";

/** The same for an unknown user, so that it does not show which users exist. */
const WRONG: Refusal = { code: "unauthenticated", message: "the user name or password is wrong" };

const BUSY: Refusal = {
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
  readonly #failures: FailureBudget;

  constructor(store: Pick<KvStateMachine, "access">, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
    this.#queue = new HashQueue(clock);
    this.#failures = new FailureBudget(clock);
  }

  /** Calls `done` once, now or later. `address` is the caller's. */
  check(
    { user, password }: AuthenticateRequest,
    address: string,
    done: (result: Principal | Refusal) => void,
  ): void {
    const source = sourceOf(address);
    const refusal = refusePassword(password) ?? this.#refuseSource(source);
    if (refusal !== null) {
      done(refusal);
      return;
    }
    const verify = async (): Promise<Principal | Refusal> => {
      // Logins that were queued together are all within the budget until the first have failed.
      if (this.#failures.isSpent(source)) return TOO_MANY_FAILURES;
      const stored = this.#store.access.passwordOf(user);
      const isRight = await verifyPassword(password, stored?.hash ?? null);
      // The password may have been changed while it was checked.
      const version = this.#store.access.passwordOf(user)?.version;
      if (isRight && version !== undefined && version === stored?.version) {
        return { kind: "user", name: user, credential: { kind: "password", version } };
      }
      this.#failures.noteFailure(source);
      return WRONG;
    };
    this.#enqueue<Principal | Refusal>(source, verify, done);
  }

  /** Calls `done` once, now or later, with the changes in which hashes have replaced the passwords. */
  hashAll(
    changes: readonly AccessChange[],
    address: string,
    done: (result: AccessChange[] | Refusal) => void,
  ): void {
    const left = changes.flatMap((change, at) =>
      "password" in change && change.password !== null
        ? [{ at, change, password: change.password }]
        : [],
    );
    const refusal = refusePasswords(left.map(({ password }) => password));
    const hashed = [...changes];
    const hashNext = (): void => {
      const next = left.shift();
      if (next === undefined) {
        done(hashed);
        return;
      }
      const hash = (): Promise<string> => hashPassword(next.password);
      this.#enqueue(sourceOf(address), hash, (result) => {
        if (typeof result !== "string") {
          done(result);
          return;
        }
        hashed[next.at] = { ...next.change, password: result };
        hashNext();
      });
    };
    if (refusal === null) hashNext();
    else done(refusal);
  }

  #refuseSource(source: string): Refusal | null {
    return this.#failures.isSpent(source) ? TOO_MANY_FAILURES : null;
  }

  #enqueue<Result>(
    source: string,
    work: () => Promise<Result>,
    done: (result: Result | Refusal) => void,
  ): void {
    this.#queue.add(source, {
      reject: () => this.#clock.soon(() => done(BUSY)),
      run: (finished) => {
        const end = (result: Result | Refusal): void => {
          // Through the clock, whose callbacks an embedded node guards.
          this.#clock.soon(() => done(result));
          finished();
        };
        work().then(end, () => end(FAILED));
      },
    });
  }
}

/** Without the library's message, which may quote its arguments. */
const FAILED: Refusal = {
  code: "overloaded",
  message: "this node could not hash the password, probably for lack of memory; use another node",
};

function refusePasswords(passwords: readonly string[]): Refusal | null {
  if (passwords.length <= LIMITS.requestPasswords.value) {
    return passwords.map(refusePassword).find((refusal) => refusal !== null) ?? null;
  }
  const message = `one request can set at most ${LIMITS.requestPasswords.value} passwords: split the request`;
  return { code: "tooLarge", message };
}

function refusePassword(password: string): Refusal | null {
  if (password === "") return { code: "invalid", message: "a password must not be empty" };
  if (Buffer.byteLength(password) > PASSWORD_MAX_BYTES) {
    return { code: "tooLarge", message: `a password has at most ${PASSWORD_MAX_BYTES} bytes` };
  }
  const message = whyNoPasswords();
  return message === null ? null : { code: "invalid", message };
}
