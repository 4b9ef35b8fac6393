import type { LeaseId, Principal } from "@quorate/wire";
import { compare, op, RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimProgram } from "../clients/sim-program.ts";
import { resultOrError } from "../clients/sim-program.ts";
import type { AccessAttempt } from "./access-timeline.ts";
import type { RequiredAccess } from "./access-model.ts";
import { randomKey, randomSpan, toKeys } from "./spans.ts";
import type { AuthorizationChecker } from "./authorization-checker.ts";

const PAUSE_MEAN_MS = 40;
const WATCH_MEAN_MS = 800;

/** State shared by all simulated users. */
export interface UserContext {
  readonly checker: AuthorizationChecker;
  /** Recently granted leases. Every simulated user tries to use them, whichever user created them. */
  readonly leases: LeaseId[];
  /** The values whose writes were reported as not applied. */
  readonly notAppliedValues: Set<string>;
}

/**
 * A simulated client with one certificate. It tries to write, read and watch, regardless of its
 * permissions.
 */
export class SimAccessUser {
  readonly program: SimProgram;
  readonly principal: Principal;
  /** The numbers of acknowledged writes, successful reads and received watch events. */
  readonly successCounts: Record<"writes" | "reads" | "events", number> = {
    writes: 0,
    reads: 0,
    events: 0,
  };
  readonly #context: UserContext;
  /**
   * The checker divides the simulation into numbered periods. A new period begins whenever the
   * users or permissions change. This is the number of the period in which this client started.
   */
  readonly #startPeriod: number;
  #valueCount = 0;
  #isActive = true;

  constructor(program: SimProgram, principal: Principal, context: UserContext) {
    this.program = program;
    this.principal = principal;
    this.#context = context;
    this.#startPeriod = context.checker.timeline.currentPeriodIndex;
    program.run(() => this.#repeat(() => this.#write()));
    program.run(() => this.#repeat(() => this.#read()));
    program.run(() => this.#repeat(() => this.#watch()));
    program.run(() => this.#repeat(() => this.#sendLeaseOrAdminRequest()));
  }

  stop(): void {
    this.#isActive = false;
    this.program.run(() => this.program.client.close());
  }

  async #repeat(action: () => Promise<void>): Promise<void> {
    while (this.#isActive) {
      await action();
      await this.program.sleep(this.program.random.exponential(PAUSE_MEAN_MS));
    }
  }

  #newAttempt(requiredAccess: RequiredAccess): AccessAttempt {
    const { currentPeriodIndex: sentInPeriod } = this.#context.checker.timeline;
    return {
      sender: this.program.name,
      principal: this.principal,
      requiredAccess,
      sentInPeriod,
    };
  }

  /**
   * Returns the request's result, or null if the request failed. If access was denied, also checks
   * that the denial was justified.
   */
  async #awaitAndCheckFailure<Result>(
    attempt: AccessAttempt,
    request: Promise<Result>,
  ): Promise<Result | null> {
    const result = await resultOrError(request);
    if (!(result instanceof RequestError)) return result;
    this.#checkFailure(attempt, result);
    return null;
  }

  #checkFailure(attempt: AccessAttempt, { code, message }: RequestError): void {
    const { coverage, trace } = this.program.world;
    trace.record("failed", this.program.name, code);
    const { timeline } = this.#context.checker;
    if (code === "permissionDenied") {
      coverage.add("permissionsDenied");
      timeline.checkDenial(attempt, message);
    } else if (code === "unauthenticated") {
      coverage.add("credentialsDenied");
      // Requests can share a connection attempt or a session, so this error may date from an
      // earlier request. Accept the error as correct if the client's certificate was invalid at any
      // time since the client started.
      timeline.checkDenial(
        { ...attempt, requiredAccess: { reads: [], writes: [] }, sentInPeriod: this.#startPeriod },
        message,
      );
    }
  }

  #newValue(): string {
    const value = `${this.program.name} ${++this.#valueCount}`;
    this.#context.checker.senderByValue.set(value, this.principal);
    return value;
  }

  async #write(): Promise<void> {
    const { client, random } = this.program;
    const [key, span, value] = [randomKey(random), randomSpan(random), this.#newValue()];
    const put = op.put(key.from, value);
    const alwaysFalse = compare(key.from, "version", ">", 1e9);
    const writeVariants: readonly (readonly [Partial<RequiredAccess>, () => Promise<unknown>])[] = [
      [{}, () => client.put(key.from, value)],
      [{}, () => client.put(key.from, value)],
      [{ reads: [key] }, () => client.put(key.from, value, { prevKv: true })],
      [{ reads: [key] }, () => client.txn({ compare: [alwaysFalse], failure: [put] })],
      [
        { reads: [span] },
        () => client.txn({ success: [put, op.txn({ failure: [op.list(toKeys(span))] })] }),
      ],
      [
        { writes: [key, span] },
        () => client.txn({ success: [put], failure: [op.deleteRange(toKeys(span))] }),
      ],
    ];
    const [access, send] = random.pick(writeVariants);
    const attempt = this.#newAttempt({ reads: [], writes: [key], ...access });
    const result = await resultOrError(send());
    if (result instanceof RequestError) {
      if (result.outcome === "notApplied") this.#context.notAppliedValues.add(value);
      this.#checkFailure(attempt, result);
      return;
    }
    requireInvariant(
      this.#context.checker.writtenValues.has(value),
      "Acknowledged Writes Survive",
      () => `the put of "${value}" was acknowledged, but never applied`,
    );
    this.successCounts.writes += 1;
  }

  async #read(): Promise<void> {
    const { client, random } = this.program;
    const span = random.chance(0.5) ? randomKey(random) : randomSpan(random);
    const attempt = this.#newAttempt({ reads: [span], writes: [] });
    const request: Promise<{ readonly revision: number }> =
      span.to === "" ? client.get(span.from) : client.list(toKeys(span));
    const result = await this.#awaitAndCheckFailure(attempt, request);
    if (result === null) return;
    this.#context.checker.timeline.checkRead(attempt, result.revision);
    this.successCounts.reads += 1;
  }

  async #watch(): Promise<void> {
    const { client, random, process, world } = this.program;
    const span = randomSpan(random);
    const attempt = this.#newAttempt({ reads: [span], writes: [] });
    // Permission errors on an open watch are counted but not checked, because they can be out of
    // date. Suppose that a permission was revoked and granted again before the watch began. A
    // lagging node accepts the watch, then applies the revocation, and ends the watch.
    const onDisconnect = ({ code }: RequestError): void => {
      if (code === "permissionDenied") world.coverage.add("watchesRevoked");
    };
    const watch = client.watch(toKeys(span), { onDisconnect });
    const timer = process.after(random.exponential(WATCH_MEAN_MS), () => void watch.return?.());
    const consumeEvents = async (): Promise<void> => {
      for await (const { revision } of watch) {
        this.#context.checker.timeline.checkWatchEvent(attempt, revision);
        this.successCounts.events += 1;
      }
    };
    const outcome = await resultOrError(consumeEvents());
    timer.cancel();
    if (!(outcome instanceof RequestError)) return;
    const wasOpen = !((await resultOrError(watch.opened)) instanceof RequestError);
    if (!wasOpen) this.#checkFailure(attempt, outcome);
  }

  /**
   * Sends a random lease request or admin request. The reply is not checked here, because the
   * permissions needed to use a lease depend on which keys are attached to the lease when the
   * request is applied. The {@link AuthorizationChecker} checks these requests from the Raft log.
   */
  async #sendLeaseOrAdminRequest(): Promise<void> {
    const { client, random } = this.program;
    const { leases } = this.#context;
    const lease = leases.length === 0 ? "1" : random.pick(leases.slice(-4));
    const grant = async (): Promise<void> => {
      leases.push((await client.grantLease(2000, { keepAlive: false })).id);
    };
    const actions: readonly (() => Promise<unknown>)[] = [
      grant,
      () => client.put(randomKey(random).from, this.#newValue(), { lease }),
      () => client.put(randomKey(random).from, this.#newValue(), { lease }),
      () => client.keepLeaseAlive(lease),
      () => client.keepLeaseAlive(lease),
      () => client.revokeLease(lease),
      () => client.auth.revokeRole("ann", "r1"),
    ];
    await resultOrError(random.pick(actions)());
    await this.program.sleep(random.exponential(2 * PAUSE_MEAN_MS));
  }
}
