import { type ByteSource, keyArgument, valueArgument } from "../arguments/byte-argument.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { listenerOption, PassedOptions } from "../arguments/options-argument.ts";
import { unsupportedRule } from "../arguments/option-rules.ts";
import type { ClientResource } from "../connection/client-calls.ts";
import { HeldLeadership, type Leadership } from "../locks/election.ts";
import {
  acquire,
  type AcquireOptions,
  type Holder,
  type ClientDependencies,
} from "../locks/holder.ts";
import { readTtlRejectingTooShort } from "../locks/lock.ts";
import {
  addAbortListener,
  expiringAbortController,
  removeAbortListener,
} from "../runtime/abort-listeners.ts";
import { RequestError } from "../runtime/request-error.ts";
import { isDenied } from "../security/denial.ts";
import { awaitDisposal } from "../store/disposal.ts";
import type { OrDefault } from "../arguments/or-default.ts";

export interface LeadOptions {
  /**
   * The TTL of the leader's lease, in ms: if the leader dies, another candidate can take over after
   * this long. At least 2,000; default 10,000.
   */
  readonly ttlMs?: number;
  /**
   * Stops the candidate when aborted. If the `work` function is running, its own signal is aborted
   * too. Once `work` has ended, the candidate resigns and `lead` resolves.
   */
  readonly signal?: AbortSignal;
  /**
   * Called for each error that does not stop `lead`, such as lost leadership or an unreachable
   * cluster. `lead` then keeps campaigning.
   */
  readonly onError?: (error: Error) => void;
}

/**
 * The argument that `lead` passes to its `work` function. Its `signal` aborts when leadership is
 * lost or the candidate is stopped.
 */
export type Leading = Pick<Leadership, "key" | "token" | "signal" | "proclaim">;

/** A function that runs while this process leads. It should end when the signal aborts. */
export type LeaderWork = (leading: Leading) => unknown;

const LEAD_OPTION_NAMES = ["ttlMs", "signal", "onError"];
const UNSUPPORTED_OPTION_RULES = [
  unsupportedRule("timeoutMs timeout", "the call lasts until its signal aborts"),
];

/** The pause before the next campaign. It doubles after each attempt that ends quickly. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 2000;

/** Errors that are not retried, because another attempt would fail in the same way. */
const NON_RETRYABLE_CODES: ReadonlySet<string> = new Set(["invalid", "tooLarge"]);

/** Resolves when the candidate has been stopped and has resigned. */
export async function lead(
  deps: ClientDependencies,
  { name, value }: { readonly name: ByteSource; readonly value: ByteSource },
  work: LeaderWork,
  options: OrDefault<LeadOptions>,
): Promise<void> {
  if (typeof work !== "function") throw invalidArgument("work", work, "a function");
  const passedOptions = new PassedOptions(options, LEAD_OPTION_NAMES, UNSUPPORTED_OPTION_RULES);
  const election = { name: keyArgument(name), value: valueArgument(value) };
  await new Candidate(deps, election, work, passedOptions).ended;
}

/**
 * A loop that campaigns, runs the application's `work` function once elected, and then resigns. The
 * next campaign starts only after `work` has ended, so calls of `work` never overlap.
 */
class Candidate implements ClientResource {
  readonly ended: Promise<void>;
  readonly #deps: ClientDependencies;
  readonly #options: AcquireOptions;
  readonly #work: LeaderWork;
  readonly #onError: (error: unknown) => void;
  readonly #stopController = new AbortController();
  #hasEnteredElection = false;
  /**
   * If the candidate gives up a campaign before winning, the campaign's lease is revoked in the
   * background. This promise tracks the most recent such revocation.
   */
  #pendingRevocation: Promise<void> | null = null;

  /**
   * @throws RequestError with code `invalid` if an option is invalid, or `closed` if the client is
   * closed.
   */
  constructor(
    deps: ClientDependencies,
    election: Pick<AcquireOptions, "name" | "value">,
    work: LeaderWork,
    passedOptions: PassedOptions,
  ) {
    const { signal } = passedOptions.limits(Infinity);
    this.#deps = deps;
    this.#work = work;
    this.#onError = listenerOption(passedOptions, "onError");
    this.#options = {
      ...election,
      kind: "leadership",
      ttlMs: readTtlRejectingTooShort(passedOptions),
      limits: { timeoutMs: Infinity, signal: this.#stopController.signal },
      onRetry: this.#onError,
      onQueued: () => {
        this.#hasEnteredElection = true;
      },
      onAbandoned: (revoked) => {
        this.#pendingRevocation = revoked;
      },
    };
    const cancel = (): void => this.end(stoppedError("canceled", "its abort signal"));
    deps.calls.addResource(this);
    addAbortListener(signal, cancel);
    if (signal?.aborted === true) cancel();
    this.ended = this.#run().finally(() => {
      removeAbortListener(signal, cancel);
      deps.calls.removeResource(this);
    });
  }

  end(reason: RequestError): void {
    this.#stopController.abort(reason);
  }

  stopBeforeClose(): Promise<void> {
    this.end(stoppedError("closed", "closing the client"));
    return this.ended;
  }

  async #run(): Promise<void> {
    const { platform, nodes } = this.#deps.calls.context;
    const { stack, random } = platform;
    const { signal } = this.#stopController;
    for (let pauseMs = PAUSE_MIN_MS; !signal.aborted;) {
      const beganMs = stack.nowMs();
      try {
        await this.#runAsLeader(await acquire(this.#deps, this.#options));
      } catch (error) {
        if (this.#isNonRetryable(error)) throw error;
        if (!signal.aborted) this.#onError(error);
      }
      if (stack.nowMs() - beganMs >= nodes.paced(PAUSE_MAX_MS)) pauseMs = PAUSE_MIN_MS;
      await this.#pause(nodes.paced(pauseMs) * (0.5 + random() / 2));
      pauseMs = Math.min(PAUSE_MAX_MS, pauseMs * 2);
    }
    // Wait until the abandoned campaign's lease is revoked. Otherwise closing the client would
    // cancel the revocation, and this candidate's key would remain and could still win the
    // election.
    if (this.#pendingRevocation !== null) {
      await awaitDisposal(this.#deps.calls.context, this.#pendingRevocation);
    }
  }

  /**
   * Whether `error` makes `lead` reject instead of retrying. An authentication or permission error
   * is retried if the candidate has entered the election before. If it never has, it is probably
   * misconfigured, so `lead` rejects.
   */
  #isNonRetryable(error: unknown): boolean {
    if (!(error instanceof RequestError)) return true;
    if (error.reason === "stateFull") return false;
    return NON_RETRYABLE_CODES.has(error.code) || (isDenied(error) && !this.#hasEnteredElection);
  }

  /** Runs `work` once, after winning the election, and then resigns. */
  async #runAsLeader(holder: Holder): Promise<void> {
    const { lease } = holder;
    const leadership = new HeldLeadership(this.#deps.writes, holder);
    const controller = expiringAbortController(() => void lease.signal.aborted);
    const { signal } = controller;
    const abortSources = [this.#stopController.signal, lease.signal];
    const abort = (): void => controller.abort(abortSources.find(({ aborted }) => aborted)?.reason);
    const leading: Leading = {
      key: leadership.key,
      token: leadership.token,
      signal,
      proclaim: (value, options) => leadership.proclaim(value, options),
    };
    for (const source of abortSources) addAbortListener(source, abort);
    const reportLostLeadership = (): void => {
      if (!this.#stopController.signal.aborted) this.#onError(signal.reason);
    };
    addAbortListener(signal, reportLostLeadership);
    try {
      if (!abortSources.some(({ aborted }) => aborted)) await this.#work(leading);
    } catch (error) {
      // After an abort, `work` is likely to end by throwing. Such an error does not make `lead`
      // reject.
      if (!leading.signal.aborted) throw error;
      if (!isAbortError(error, signal)) this.#onError(error);
    } finally {
      removeAbortListener(signal, reportLostLeadership);
      // Resign by giving up the lease. That aborts the signal passed to `work`, which stops any
      // tasks that `work` has left running.
      await lease.awaitDisposal(lease.revokeWithRetries());
      for (const source of abortSources) removeAbortListener(source, abort);
    }
  }

  #pause(durationMs: number): Promise<void> {
    const { signal } = this.#stopController;
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        removeAbortListener(signal, wake);
        resolve();
      };
      const timer = this.#deps.calls.context.platform.stack.after(durationMs, wake);
      addAbortListener(signal, wake);
    });
  }
}

function stoppedError(code: "canceled" | "closed", stoppedBy: string): RequestError {
  return new RequestError(code, "notApplied", {
    message: `the candidate was stopped by ${stoppedBy}`,
  });
}

/** Whether `error` only reports that `signal` has aborted. */
function isAbortError(error: unknown, signal: AbortSignal): boolean {
  if (error instanceof RequestError && error.code === "canceled") return true;
  return error === signal.reason || (error as Error | null)?.name === "AbortError";
}
