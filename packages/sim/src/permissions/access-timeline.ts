import type { AccessChange, Principal } from "@quorate/wire";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { RequiredAccess } from "./access-model.ts";
import { AccessModel } from "./access-model.ts";

/** A client's request: who sent it, when, and which permissions it needs. */
export interface AccessAttempt {
  readonly sender: string;
  readonly principal: Principal;
  readonly requiredAccess: RequiredAccess;
  /** The index of the {@link PermissionPeriod} that was current when the request was sent. */
  readonly sentInPeriod: number;
}

/**
 * One state of users and permissions, and the range of store revisions during which it was in
 * force.
 */
interface PermissionPeriod {
  readonly model: AccessModel;
  readonly fromRevision: number;
  toRevision: number;
}

/**
 * The history of users and permissions in a simulated cluster. It checks the replies that clients
 * receive against two invariants:
 * - "Permissions Hold": a client never receives data that it has no permission to read.
 * - "Permitted Is Served": a client that has permission is never denied.
 */
export class AccessTimeline {
  #current: PermissionPeriod = { model: new AccessModel(), fromRevision: 0, toRevision: Infinity };
  readonly #periods: PermissionPeriod[] = [this.#current];

  get model(): AccessModel {
    return this.#current.model;
  }

  /** The index of the current period: the newest permission state that any node has applied. */
  get currentPeriodIndex(): number {
    return this.#periods.length - 1;
  }

  recordChanges(changes: readonly AccessChange[], revision: number): void {
    this.#current.toRevision = revision;
    const model = this.model.withChanges(changes);
    this.#current = { model, fromRevision: revision, toRevision: Infinity };
    this.#periods.push(this.#current);
  }

  /**
   * Checks that a linearizable read was permitted at the revision that it read. Permission states
   * that were superseded before the read was sent do not count.
   */
  checkRead(attempt: AccessAttempt, revision: number): void {
    const periods = this.#periods
      .slice(attempt.sentInPeriod)
      .filter(({ fromRevision, toRevision }) => fromRevision <= revision && revision <= toRevision);
    this.#requireAllowed(attempt, periods, `read at revision ${revision}`);
  }

  /**
   * Checks that a watcher was allowed to receive the event at `revision`. A watcher with permission
   * may replay history, so events from before the permission was granted are allowed. Events from
   * after the permission was revoked are not.
   */
  checkWatchEvent(attempt: AccessAttempt, revision: number): void {
    const periods = this.#periods.filter(({ toRevision }) => revision <= toRevision);
    this.#requireAllowed(attempt, periods, `got the change of revision ${revision}`);
  }

  /**
   * Checks a denial. A request may be denied only if its sender lacked the permission at some time
   * after sending it.
   */
  checkDenial(
    { sender, principal, requiredAccess, sentInPeriod }: AccessAttempt,
    why: string,
  ): void {
    requireInvariant(
      this.#periods
        .slice(sentInPeriod)
        .some(({ model }) => !model.allows(principal, requiredAccess)),
      "Permitted Is Served",
      () =>
        `${sender} was denied ${JSON.stringify(requiredAccess)} although it was allowed: ${why}`,
    );
  }

  #requireAllowed(
    attempt: AccessAttempt,
    periods: readonly PermissionPeriod[],
    actionText: string,
  ): void {
    const { sender, principal, requiredAccess } = attempt;
    requireInvariant(
      periods.some(({ model }) => model.allows(principal, requiredAccess)),
      "Permissions Hold",
      () => `${sender} ${actionText} without the permission for ${JSON.stringify(requiredAccess)}`,
    );
  }
}
