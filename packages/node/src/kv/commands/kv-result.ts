import type { EntryId, LeaseId, Outcome, RequestErrorCode, TransactionAnswer } from "@quorate/wire";
import type { StateCheck } from "./kv-command.ts";

/** Why the store does not do what it is asked for. */
export interface StoreRefusal {
  readonly code: RequestErrorCode;
  /** Default: `notApplied`. */
  readonly outcome?: Outcome;
  /** Default: the words for `code`. */
  readonly message?: string;
  /** The oldest revision that can be read. */
  readonly compactRevision?: number;
}

/**
 * What a change of a key did, or why it did nothing: what a session keeps for a repeat.
 * `revision` is the store's after it.
 */
export type ChangeResult = {
  /** The entry that did it: for a repeat, that of the first copy. */
  readonly at: EntryId;
} & (
  | { readonly kind: "put"; readonly revision: number; readonly created: boolean }
  | { readonly kind: "deleted"; readonly revision: number; readonly deleted: boolean }
  | {
      /** The key was not at the revision that the command asked for. Nothing changed. */
      readonly kind: "conditionFailed";
      readonly revision: number;
      /** The key's modRevision; 0: there is no such key. */
      readonly currentRevision: number;
    }
  | {
      /** A transaction was done. Its answer is read from the store's history where it is repeated. */
      readonly kind: "txn";
      readonly revision: number;
      readonly hasChanged: boolean;
    }
  | { readonly kind: "compacted"; readonly revision: number }
  | { readonly kind: "leaseGranted"; readonly revision: number; readonly ttlMs: number }
  | { readonly kind: "leaseRevoked"; readonly revision: number }
  | {
      /** The store did nothing. */
      readonly kind: "refused";
      readonly revision: number;
      readonly code: RequestErrorCode;
    }
);

/** What only the one who asked is told, beside what a session keeps. */
export type ToldResult =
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
      /** The application returned something other than bytes. */
      readonly isMalformed?: true;
    }
  | { readonly kind: "refusal"; readonly revision: number; readonly refusal: StoreRefusal };

/** What a command of a leader's housekeeping did. */
export type HousekeepingResult =
  | {
      readonly kind: "leasesKept";
      readonly revision: number;
      /** The time to live of those that are alive. */
      readonly ttls: ReadonlyMap<LeaseId, number>;
    }
  | {
      readonly kind: "maintained";
      readonly revision: number;
      /** This node's state at the index of the leader's check, where it was another one. */
      readonly difference: StateCheck | null;
      /** Set if the two states were compared and equal. Without it and a difference, nothing is known. */
      readonly isConfirmed?: true;
    }
  | { readonly kind: "upgraded" | "epochBegun"; readonly revision: number };

/** What a command about a session did, or why a command in a session did nothing. */
export type SessionResult =
  | {
      readonly kind: "sessionOpened" | "sessionKept";
      readonly revision: number;
      readonly sessionId: number;
      /** Idle for longer than this, in cluster time, it ends. */
      readonly ttlMs: number;
    }
  | {
      readonly kind: "sessionClosed";
      readonly revision: number;
      readonly sessionId: number;
      /** False: it was over already, or never was. */
      readonly existed: boolean;
    }
  | {
      /**
       * The session is over or never was. This command did nothing; whether an earlier copy of it
       * did, while the session was alive, is not known any more.
       */
      readonly kind: "sessionExpired";
      readonly revision: number;
      readonly sessionId: number;
    }
  | {
      /**
       * The client has said that it has the answer to this serial: the response is gone, and the
       * command is not done a second time.
       */
      readonly kind: "serialDropped";
      readonly revision: number;
      readonly serial: number;
      readonly ackedBelow: number;
    }
  | {
      /** So many responses of the session wait to be acknowledged. Nothing was done. */
      readonly kind: "sessionFull";
      readonly revision: number;
      readonly outstanding: number;
    };

/** What applying a command did. `revision` is the store's after it. */
export type KvResult =
  | ChangeResult
  | {
      /** What each of several changes did, in their order. */
      readonly kind: "changes";
      readonly revision: number;
      readonly results: readonly KvResult[];
    }
  | SessionResult
  | ToldResult
  | HousekeepingResult
  | { readonly kind: "invalid"; readonly revision: number; readonly reason: string };
