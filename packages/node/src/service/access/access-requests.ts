import type {
  AccessChange,
  ChangeAccessRequest,
  ClientReply,
  NodeId,
  Principal,
  ReadAccessRequest,
  RequestId,
} from "@quorate/wire";
import type { ProposalOutcome } from "../../driver/driver-outcomes.ts";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import { refuseChanges } from "../../kv/access/change-check.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import type { StoreLevel } from "../../kv/primitives/features.ts";
import { hasFeature } from "../../kv/primitives/features.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Proposer } from "../writes/proposer.ts";
import type { Refusal } from "../refusal.ts";
import type { Caller, RequestContext } from "../request-context.ts";
import type { Passwords } from "./passwords.ts";
import type { Policy } from "./policy.ts";

/** What the node supplies for requests about users and roles. */
export interface AccessParts {
  readonly policy: Policy;
  readonly passwords: Passwords;
  /** The setting `secure`. */
  readonly isSecure: boolean;
  /** The members that this node does not know to speak TLS. It may be one of them. */
  readonly membersWithoutTls: () => readonly NodeId[];
  /** In ms since 1970. */
  readonly wallMs: () => number;
}

interface AccessRequestsOptions extends AccessParts {
  readonly driver: Pick<RaftDriver<KvResult>, "view">;
  readonly store: Pick<KvStateMachine, "level" | "access">;
  readonly propose: Proposer["propose"];
  readonly supportedLevel: () => StoreLevel;
  /** Returns a refusal if this node is the leader and its disk accepts no writes. */
  readonly refuseByDisk: () => Refusal | null;
}

type Done = (result: ClientReply | Refusal) => void;

/** Serves ChangeAccess and ReadAccess. */
export class AccessRequests {
  readonly #options: AccessRequestsOptions;

  constructor(options: AccessRequestsOptions) {
    this.#options = options;
  }

  change({ requestId, changes }: ChangeAccessRequest, done: Done, context: RequestContext): void {
    const refusal = refuseChanges(changes) ?? this.#refuse(changes);
    if (refusal !== null) {
      done(refusal);
      return;
    }
    const { address, principal } = context.caller;
    const release = context.hold();
    this.#options.passwords.hashAll(changes, address, (hashed) => {
      // Checked again, because hashing takes time.
      const failure =
        "code" in hashed
          ? hashed
          : (this.#refuse(hashed) ?? this.#propose(requestId, hashed, principal, done));
      if (failure !== null) done(failure);
      release();
    });
  }

  /** Call after the read barrier. */
  read({ requestId }: ReadAccessRequest, caller: Caller): ClientReply | Refusal {
    const { policy, store, isSecure } = this.#options;
    const rights = policy.rightsOf(caller);
    if (rights === null) return { code: "unauthenticated" };
    const settings = isSecure ? { isTlsRequired: true, isAuthEnabled: true } : {};
    return { type: "AccessReply", requestId, ...store.access.infoFor(rights), ...settings };
  }

  #propose(
    requestId: RequestId,
    asked: readonly AccessChange[],
    principal: Principal | null,
    done: Done,
  ): Refusal | null {
    const { propose, store, wallMs } = this.#options;
    // The first revocation removes the record, and the second lists the serial as revoked.
    const changes = asked.flatMap((one): AccessChange[] =>
      one.kind === "revokeCertificate" && store.access.mayNeedNoRecord(one.user, one.serial)
        ? [one, one]
        : [one],
    );
    const command = { kind: "changeAccess", changes, wallClockMs: Math.floor(wallMs()) } as const;
    return propose(command, null, (outcome) => done(replyFor(requestId, outcome)), principal);
  }

  #refuse(changes: readonly AccessChange[]): Refusal | null {
    const { driver, store, supportedLevel, refuseByDisk } = this.#options;
    const { role, leaderId } = driver.view();
    if (role !== "leader") return { code: leaderId === null ? "noLeader" : "notLeader", leaderId };
    if (hasFeature(store, "access")) return this.#refuseSettings(changes) ?? refuseByDisk();
    if (!hasFeature({ level: supportedLevel() }, "access")) return { code: "notUpgraded" };
    return { code: "notReady", message: "the cluster is still enabling users; retry shortly" };
  }

  #refuseSettings(changes: readonly AccessChange[]): Refusal | null {
    const { store, isSecure, membersWithoutTls } = this.#options;
    const has = (kind: AccessChange["kind"]): boolean => changes.some((one) => one.kind === kind);
    if (isSecure && has("disableAuth")) {
      const message =
        "authentication cannot be disabled while nodes run with the setting `secure`: restart them without it first";
      return { code: "invalid", message };
    }
    const missing = has("requireTls") && !store.access.isTlsRequired ? membersWithoutTls() : [];
    if (missing.length === 0) return null;
    const message = `requiring TLS would cut off ${missing.join(", ")}: every member must be up and connected with TLS; start each with --cluster-key FILE`;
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
