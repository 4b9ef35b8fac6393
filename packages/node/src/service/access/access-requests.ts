import type {
  AccessChange,
  ChangeAccessRequest,
  ClientReply,
  Principal,
  ReadAccessRequest,
  RequestId,
} from "@quorate/wire";
import type { ProposalOutcome } from "../../driver/driver-outcomes.ts";
import { checkChanges } from "../../kv/access/change-check.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import { BASE_LEVEL } from "../../kv/primitives/features.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import type { Refusal } from "../refusal.ts";
import type { Caller, RequestContext } from "../request-context.ts";
import type { WriteRequests } from "../writes/write-requests.ts";
import type { AccessControl } from "./access-control.ts";

interface Dependencies extends ServiceDependencies {
  readonly access: AccessControl;
}

type ReplyCallback = (result: ClientReply | Refusal) => void;

/**
 * Serves the ChangeAccess and ReadAccess requests, which change and read the access control
 * settings: users, roles, certificates, and whether authentication and TLS are required.
 */
export class AccessRequests {
  readonly #node: Dependencies;
  readonly #writes: WriteRequests;

  constructor(node: Dependencies, writes: WriteRequests) {
    this.#node = node;
    this.#writes = writes;
  }

  change(
    { requestId, changes }: ChangeAccessRequest,
    done: ReplyCallback,
    context: RequestContext,
  ): void {
    const refusal = checkChanges(changes) ?? this.#checkCanChange(changes);
    if (refusal !== null) {
      done(refusal);
      return;
    }
    const { address, principal } = context.caller;
    const resumeLaterRequests = context.holdLaterRequests();
    this.#node.access.passwords.hashAll(changes, address, (hashed) => {
      // Call `#checkCanChange` again, because the node's state may have changed while the passwords
      // were being hashed.
      const failure =
        "code" in hashed
          ? hashed
          : (this.#checkCanChange(hashed) ?? this.#propose(requestId, hashed, principal, done));
      if (failure !== null) done(failure);
      resumeLaterRequests();
    });
  }

  /**
   * Returns the access settings that the caller may see. This reads local state, so wait until the
   * node may serve a linearizable read before calling it.
   */
  read({ requestId }: ReadAccessRequest, caller: Caller): ClientReply | Refusal {
    const { access, store, security } = this.#node;
    const rights = access.policy.rightsOf(caller);
    if (rights === null) return { code: "unauthenticated" };
    const secureModeOverrides = security.isSecure
      ? { isTlsRequired: true, isAuthEnabled: true }
      : {};
    return {
      type: "AccessReply",
      requestId,
      ...store.access.infoFor(rights),
      ...secureModeOverrides,
    };
  }

  #propose(
    requestId: RequestId,
    requested: readonly AccessChange[],
    principal: Principal | null,
    done: ReplyCallback,
  ): Refusal | null {
    const { proposer, store, wallMs } = this.#node;
    // The store keeps a record of each issued certificate, and normally accepts a certificate only
    // if its record exists. `revokeCertificate` deletes the record. If there is no record, it marks
    // the certificate's serial number as revoked instead.
    //
    // A restored cluster also accepts a certificate without a record if the certificate may have
    // been issued after the backup (`mayNeedNoRecord`). Deleting the record is then not enough. So
    // revoke such a certificate twice: once to delete any record, and once to mark the serial
    // number.
    const changes = requested.flatMap((one): AccessChange[] =>
      one.kind === "revokeCertificate" && store.access.mayNeedNoRecord(one.user, one.serial)
        ? [one, one]
        : [one],
    );
    const command = { kind: "changeAccess", changes, wallClockMs: Math.floor(wallMs()) } as const;
    this.#writes.flush();
    return proposer.propose(
      command,
      null,
      (outcome) => done(replyFor(requestId, outcome)),
      principal,
    );
  }

  /** Returns why this node cannot propose the changes now, or null if it can. */
  #checkCanChange(changes: readonly AccessChange[]): Refusal | null {
    const { driver, store, disk } = this.#node;
    const { role, leaderId } = driver.view();
    if (role !== "leader") return { code: leaderId === null ? "noLeader" : "notLeader", leaderId };
    if (store.level < BASE_LEVEL) return { code: "notReady" };
    return this.#checkAuthAndTlsChanges(changes) ?? disk.writeRefusal();
  }

  #checkAuthAndTlsChanges(changes: readonly AccessChange[]): Refusal | null {
    const { store, security, roster } = this.#node;
    const hasChange = (kind: AccessChange["kind"]): boolean =>
      changes.some((one) => one.kind === kind);
    if (security.isSecure && hasChange("disableAuth")) {
      const message =
        "authentication cannot be disabled while nodes run with the setting `secure`: restart them without it first";
      return { code: "invalid", message };
    }
    const membersWithoutTls =
      hasChange("requireTls") && !store.access.isTlsRequired ? roster.membersWithoutTls() : [];
    if (membersWithoutTls.length === 0) return null;
    const message = `requiring TLS would cut off ${membersWithoutTls.join(", ")}: every member must be up and connected with TLS; start each with --cluster-key FILE`;
    return { code: "invalid", message };
  }
}

function replyFor(requestId: RequestId, outcome: ProposalOutcome<KvResult>): ClientReply | Refusal {
  if (outcome.kind !== "applied") {
    const { code, leaderId, kind } = outcome;
    return { code, leaderId, outcome: kind };
  }
  const { result } = outcome;
  if (result.kind === "accessChanged") {
    return { type: "ChangeAccessReply", requestId, accessRevision: result.accessRevision };
  }
  if (result.kind === "refusal") return result.refusal;
  return result.kind === "invalid"
    ? { code: "invalid", message: result.reason }
    : { code: "invalid" };
}
