import type { ClientRequest } from "@quorate/wire";
import type { Refusal } from "../refusal.ts";
import type { Caller } from "../request-context.ts";
import type { AccessControl } from "./access-control.ts";

/**
 * Checks a permission. Before refusing, it waits for this node to catch up, so that a permission
 * granted at another node takes effect at once. Results are not cached: a request that has waited
 * is checked against the rights in force when it is served.
 */
export class PermissionCheck {
  readonly #access: AccessControl;
  readonly #beginWait: () => () => void;
  /**
   * Whether the last attempt to catch up succeeded. Null if no attempt has finished since the last
   * reset.
   */
  #didCatchUpSucceed: boolean | null = null;

  /** @param beginWait Called when a wait begins. It returns a function to call when the wait ends. */
  constructor(access: AccessControl, beginWait: () => () => void) {
    this.#access = access;
    this.#beginWait = beginWait;
  }

  /**
   * Authorizes the request. Returns null to allow it, a refusal, or `wait` while the node catches
   * up. After `wait`, call again once the wait has ended.
   */
  authorize(request: ClientRequest, caller: Caller): Refusal | "wait" | null {
    const refusal = this.#access.policy.authorize(request, caller);
    if (refusal === null || this.#didCatchUpSucceed !== null) return refusal;
    if (!this.#access.mayRefusalBeOutdated(refusal, caller)) return refusal;
    this.#catchUp();
    return "wait";
  }

  /**
   * Records a refusal from {@link authorize} in the audit log, and returns the error to send to the
   * client.
   */
  deny(type: ClientRequest["type"], caller: Caller, refusal: Refusal): Refusal {
    return this.#access.deny(type, caller, refusal, this.#didCatchUpSucceed === false);
  }

  /**
   * Forgets the last catch-up, so that the next refusal can trigger another. Call this before
   * authorizing a request that may have arrived after the last catch-up began. Such a request may
   * rely on a newer permission, which that catch-up missed.
   */
  resetCatchUp(): void {
    this.#didCatchUpSucceed = null;
  }

  #catchUp(): void {
    const endWait = this.#beginWait();
    this.#access.catchUp((isCaughtUp) => {
      this.#didCatchUpSucceed = isCaughtUp;
      endWait();
    });
  }
}

/**
 * Checks one request with a {@link PermissionCheck}, and awaits the catch-up if one is needed. Use
 * it where no later requests have to be held back during that wait. Resolves to the refusal, or to
 * null if the request is allowed.
 */
export async function checkPermission(
  access: AccessControl,
  request: ClientRequest,
  caller: Caller,
  auditedAs: ClientRequest["type"] = request.type,
): Promise<Refusal | null> {
  const wait = Promise.withResolvers<void>();
  const check = new PermissionCheck(access, () => wait.resolve);
  for (;;) {
    const result = check.authorize(request, caller);
    if (result !== "wait") return result === null ? null : check.deny(auditedAs, caller, result);
    await wait.promise;
  }
}
