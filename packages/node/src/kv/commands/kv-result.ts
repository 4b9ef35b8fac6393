import type {
  EntryId,
  ErrorReason,
  LeaseId,
  Outcome,
  RequestErrorCode,
  TransactionAnswer,
} from "@quorate/wire";
import type { StateCheck } from "./kv-command.ts";

/** Why the store rejected a request. */
export interface StoreRefusal {
  readonly code: RequestErrorCode;
  readonly reason?: ErrorReason;
  /** The user who lacks a permission. */
  readonly user?: string | null;
  /** Default: `notApplied`. */
  readonly outcome?: Outcome;
  /** Default: the standard message for `code`. */
  readonly message?: string;
  /** The oldest revision that can be read. */
  readonly compactRevision?: number;
}

/** No session remembers this refusal, so the command's retry runs afresh. */
export const STALE_DRAFT: StoreRefusal = {
  code: "notReady",
  message: "the leader must run the command again on the current state; retry",
};

/** For a request that needs the keys while a snapshot replaces them. */
export const LOADING_SNAPSHOT: StoreRefusal = {
  code: "behind",
  message: "this node is loading a snapshot; retry, or use another node",
};

/**
 * The result of a change, as saved in the client's session. A retry of a change that was already
 * applied is called a duplicate, and is answered from the saved result. `revision` is the store's
 * revision after the change.
 */
export type ChangeResult = {
  /** The entry that applied the change. For a duplicate, this is the original entry. */
  readonly at: EntryId;
} & (
  | { readonly kind: "put"; readonly revision: number; readonly created: boolean }
  | { readonly kind: "deleted"; readonly revision: number; readonly deleted: boolean }
  | {
      /** The key's modRevision did not match the command's condition. Nothing changed. */
      readonly kind: "conditionFailed";
      readonly revision: number;
      /** The key's modRevision, or 0 if the key does not exist. */
      readonly currentRevision: number;
    }
  | {
      /**
       * A transaction was applied. For a duplicate, its reply is rebuilt from the store's history.
       */
      readonly kind: "txn";
      readonly revision: number;
      /** Whether the transaction changed any key. */
      readonly hasChanged: boolean;
    }
  | { readonly kind: "compacted"; readonly revision: number }
  | { readonly kind: "leaseGranted"; readonly revision: number; readonly ttlMs: number }
  | { readonly kind: "leaseRevoked"; readonly revision: number }
  /**
   * The user's custom state machine (the application) applied the command. The application's reply
   * is kept in a separate cache. If the cache has dropped the reply, a duplicate gets only this
   * result.
   */
  | {
      readonly kind: "commandApplied";
      readonly revision: number;
      /** The outcome's base, which tells the commands of one entry apart. 0 where none can share one. */
      readonly base: number;
    }
  | {
      /**
       * The store rejected the change. Nothing changed. The session saves only the error code. The
       * reply to the client is a `ReplyResult` with a `StoreRefusal`, which can have more details.
       */
      readonly kind: "refused";
      readonly revision: number;
      readonly code: RequestErrorCode;
    }
);

/** Results that are sent to the client, but not stored in its session. */
export type ReplyResult =
  | {
      readonly kind: "txnAnswer";
      readonly revision: number;
      readonly at: EntryId;
      readonly answer: TransactionAnswer;
    }
  | {
      readonly kind: "applicationAnswer";
      readonly revision: number;
      readonly answer: Uint8Array;
      /** For a duplicate: the original entry. */
      readonly original?: EntryId;
      /** The application returned something other than bytes. */
      readonly isMalformed?: true;
    }
  | { readonly kind: "accessChanged"; readonly revision: number; readonly accessRevision: number }
  | { readonly kind: "refusal"; readonly revision: number; readonly refusal: StoreRefusal };

/**
 * The result of a housekeeping command, which the leader proposes itself. The kinds mean:
 * - `leasesKept`: leases were renewed.
 * - `maintained`: periodic maintenance ran.
 * - `upgraded`: the data format was upgraded.
 * - `epochBegun`: the start of a period of leadership was recorded.
 */
export type HousekeepingResult =
  | {
      readonly kind: "leasesKept";
      readonly revision: number;
      /** The TTL of each lease that was renewed. */
      readonly ttls: ReadonlyMap<LeaseId, number>;
      /** The leases that the sender may not renew, if there are any. */
      readonly refusals?: ReadonlyMap<LeaseId, StoreRefusal>;
    }
  | {
      readonly kind: "maintained";
      readonly revision: number;
      /**
       * This node's state hash, if it differs from the leader's hash for the same log index.
       * Otherwise null.
       */
      readonly difference: StateCheck | null;
      /**
       * Set if this node's state hash equals the leader's. If neither this nor `difference` is set,
       * the hashes were not compared.
       */
      readonly isConfirmed?: true;
    }
  | { readonly kind: "upgraded" | "epochBegun"; readonly revision: number };

/** The result of a session command, or the reason why a session rejected a change. */
export type SessionResult =
  | {
      readonly kind: "sessionOpened" | "sessionKept";
      readonly revision: number;
      readonly sessionId: number;
      /**
       * The session expires after being idle this long. The time is measured by the leader's
       * timestamps in the log.
       */
      readonly ttlMs: number;
    }
  | {
      readonly kind: "sessionClosed";
      readonly revision: number;
      readonly sessionId: number;
      /** False if the session had already ended, or never existed. */
      readonly existed: boolean;
    }
  | {
      /**
       * The session has ended or never existed, and this command did nothing. If the command is a
       * retry, it is no longer known whether an earlier attempt took effect.
       */
      readonly kind: "sessionExpired";
      readonly revision: number;
      readonly sessionId: number;
    }
  | {
      /**
       * The command is a duplicate, and is not applied again. Its result is no longer available,
       * because the client has acknowledged all replies with serial numbers below `ackedBelow`.
       */
      readonly kind: "serialDropped";
      readonly revision: number;
      readonly serial: number;
      readonly ackedBelow: number;
    }
  | {
      /** The session has too many unacknowledged responses. Nothing changed. */
      readonly kind: "sessionFull";
      readonly revision: number;
      readonly outstanding: number;
    };

/** The result of applying a command. `revision` is the store's revision afterwards. */
export type KvResult =
  | ChangeResult
  | {
      /** The result of each change in a list, in order. */
      readonly kind: "changes";
      readonly revision: number;
      readonly results: readonly KvResult[];
    }
  | SessionResult
  | ReplyResult
  | HousekeepingResult
  | { readonly kind: "invalid"; readonly revision: number; readonly reason: string };

/** Whether the application has answered a command of the entry, and so may have changed its state. */
export function hasApplicationAnswer(result: KvResult | null): boolean {
  if (result?.kind === "changes") return result.results.some(hasApplicationAnswer);
  return result?.kind === "applicationAnswer";
}
