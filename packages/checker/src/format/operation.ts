/**
 * The bytes of a key or value: a string if they are valid UTF-8, and otherwise base64. Create one
 * with `historyBytes`. A `{ b64 }` that encodes valid UTF-8 is equal to the corresponding string.
 */
export type HistoryBytes = string | { readonly b64: string };

export interface GetOperation {
  readonly kind: "get";
  readonly key: HistoryBytes;
}

export interface PutOperation {
  readonly kind: "put";
  readonly key: HistoryBytes;
  readonly value: HistoryBytes;
  /** Applies only if the key's modRevision equals this; 0 means that the key must not exist. */
  readonly ifRevision?: number;
  /** Applies only if the key has this value; null means that the key must not exist. */
  readonly expect?: HistoryBytes | null;
}

export interface DeleteOperation {
  readonly kind: "delete";
  readonly key: HistoryBytes;
  /** As in {@link PutOperation}. */
  readonly ifRevision?: number;
}

/** Compare-and-set by value. An `expect` of null means that the key must not exist. */
export interface CasOperation {
  readonly kind: "cas";
  readonly key: HistoryBytes;
  readonly expect: HistoryBytes | null;
  readonly value: HistoryBytes;
}

/**
 * True if the key has exactly this value or modRevision. A missing key matches `value: null` and
 * `revision: 0`.
 */
export type Compare =
  | { readonly key: HistoryBytes; readonly value: HistoryBytes | null }
  | { readonly key: HistoryBytes; readonly revision: number };

/**
 * One unconditional step of a transaction. Steps run in order, and see the effects of earlier ones.
 */
export type TransactionStep = GetOperation | UnconditionalPut | UnconditionalDelete;

export interface UnconditionalPut {
  readonly kind: "put";
  readonly key: HistoryBytes;
  readonly value: HistoryBytes;
}

export interface UnconditionalDelete {
  readonly kind: "delete";
  readonly key: HistoryBytes;
}

/** Atomically runs `success` if every compare is true, and `failure` otherwise. */
export interface TransactionOperation {
  readonly kind: "txn";
  readonly compares: readonly Compare[];
  readonly success: readonly TransactionStep[];
  readonly failure: readonly TransactionStep[];
}

/** Atomically reads the keys in [`from`, `to`), in byte order. */
export interface RangeOperation {
  readonly kind: "range";
  readonly from: HistoryBytes;
  /** Null means no upper bound. */
  readonly to: HistoryBytes | null;
  /** Returns at most this many keys, from the start of the range. */
  readonly limit?: number;
}

/** A stream of changes to the keys in a range. It is recorded as one operation when it ends. */
export interface WatchOperation {
  readonly kind: "watch";
  readonly from: HistoryBytes;
  /** Null means no upper bound. */
  readonly to: HistoryBytes | null;
  /** The first revision to deliver. To resume a watch, use the last revision seen plus one. */
  readonly fromRevision: number;
}

export type HistoryOperationBody =
  | GetOperation
  | PutOperation
  | DeleteOperation
  | CasOperation
  | TransactionOperation
  | RangeOperation
  | WatchOperation;

export interface GetAnswer {
  /** Null if the key does not exist. */
  readonly value: HistoryBytes | null;
  /** The key's modRevision, not the store's revision; 0 if the key does not exist. */
  readonly revision?: number;
}

/** The result of a put, delete or cas. */
export interface WriteAnswer {
  /** False if the write's condition failed and nothing changed. Default: true. */
  readonly applied?: boolean;
  /** The store's revision after the write, which is the key's modRevision if the key changed. */
  readonly revision?: number;
  /** For a put: whether the key did not exist before. */
  readonly created?: boolean;
  /** For a delete: whether the key existed. */
  readonly deleted?: boolean;
}

export interface TransactionAnswer {
  /** Whether every compare was true. */
  readonly succeeded: boolean;
  /** One result for each step of the branch that was taken, in order. */
  readonly results?: readonly (GetAnswer | WriteAnswer)[];
  /** The store's revision after the transaction: the modRevision of every key that it changed. */
  readonly revision?: number;
}

export interface RangeEntry {
  readonly key: HistoryBytes;
  readonly value: HistoryBytes;
  /** The key's modRevision. */
  readonly revision?: number;
}

export interface RangeAnswer {
  /** Sorted bytewise by key. */
  readonly entries: readonly RangeEntry[];
}

export interface WatchEvent {
  readonly kind: "put" | "delete";
  readonly key: HistoryBytes;
  /** Present for a put. */
  readonly value?: HistoryBytes;
  /** The revision at which the change happened. */
  readonly revision: number;
}

export interface WatchAnswer {
  /** In the order of delivery. */
  readonly events: readonly WatchEvent[];
  /**
   * The revision up to which the stream claims to have delivered everything. The checker then also
   * looks for missing events between the last event and this revision. If omitted, the check ends
   * at the last event.
   */
  readonly throughRevision?: number;
}

interface AnswerByKind {
  readonly get: GetAnswer;
  readonly put: WriteAnswer;
  readonly delete: WriteAnswer;
  readonly cas: WriteAnswer;
  readonly txn: TransactionAnswer;
  readonly range: RangeAnswer;
  readonly watch: WatchAnswer;
}

interface OperationBase<Body extends HistoryOperationBody> {
  /**
   * The client that sent the request. A client's operations must not overlap in time, except for
   * those that it gave up on.
   */
  readonly client: string;
  /**
   * The start time of the operation, taken before the request was sent. It is in µs, on a monotonic
   * clock shared by the whole history.
   */
  readonly call: number;
  readonly op: Body;
}

interface OkOperation<Body extends HistoryOperationBody> extends OperationBase<Body> {
  /** The operation took effect, or its condition was found false, between `call` and `return`. */
  readonly outcome: "ok";
  /** The end time of the operation, taken after the reply arrived, in µs. Must not be before `call`. */
  readonly return: number;
  readonly result: AnswerByKind[Body["kind"]];
  /**
   * For a write, the log index at which it took effect. For a read, the log index of the state that
   * it read. With these indexes, the checker can replay the operations in log order, in linear
   * time, instead of searching for a valid order. You may also record a higher index, if the log
   * reached that index during the call. That slows the check, but does not change the verdict.
   */
  readonly index?: number;
}

interface FailedOperation<Body extends HistoryOperationBody> extends OperationBase<Body> {
  /** The operation had no effect, and never will. */
  readonly outcome: "fail";
  readonly return: number;
}

interface IndeterminateOperation<Body extends HistoryOperationBody> extends OperationBase<Body> {
  /**
   * The outcome is unknown, which Jepsen calls `info`. The operation may take effect at any time
   * after `call`, or never.
   */
  readonly outcome: "info";
  /** When the client gave up. Informational only. */
  readonly return?: number;
}

/** One client request and its outcome. */
export type Operation = {
  readonly [Kind in HistoryOperationBody["kind"]]:
    | OkOperation<Extract<HistoryOperationBody, { readonly kind: Kind }>>
    | FailedOperation<Extract<HistoryOperationBody, { readonly kind: Kind }>>
    | IndeterminateOperation<Extract<HistoryOperationBody, { readonly kind: Kind }>>;
}[HistoryOperationBody["kind"]];

/** What a key held before the first operation. */
export interface InitialEntry {
  readonly key: HistoryBytes;
  readonly value: HistoryBytes;
  readonly revision?: number;
}

/** The optional first line of a history file. */
export interface HistoryHeader {
  /** Version of the format: 1. */
  readonly history: 1;
  readonly note?: string;
  /** The store's initial contents. Default: empty. */
  readonly initial?: readonly InitialEntry[];
}

/** A recorded run. The operations may be in any order. */
export interface History {
  readonly header: HistoryHeader;
  readonly operations: readonly Operation[];
}
