/*
 * Adds a namespace's prefix to requests, and removes it from replies. The types force
 * `REQUEST_TRANSLATORS` and `REPLY_TRANSLATORS` to handle every field that could hold a key. If
 * such a field is added to the protocol but not here, compilation fails.
 */
import {
  type ClientReply,
  type ClientRequest,
  type HistoryCursor,
  type Operation,
  type OperationAnswer,
  type ReplyTo,
  type RequestWith,
  type SessionOperation,
  type Transaction,
  type TransactionAnswer,
  unpackRecords,
} from "@quorate/wire";
import { transactionBytes } from "../store/transaction.ts";
import type { KeyPrefix } from "./key-prefix.ts";

/**
 * The types of request that access keys. Watches are excluded: they are streams, and namespace.ts
 * translates their ranges and events. Only the command line lists folders, in no namespace.
 */
type KeyRequestType = Exclude<RequestWith<{ permission: "keys" }>["type"], "Watch" | "Folders">;

/** The field types that cannot contain a key. Keys are byte arrays. */
type Keyless = string | number | boolean | null | undefined | readonly string[] | SessionOperation;
type KeyHoldingFieldName<M> = { [F in keyof M]-?: M[F] extends Keyless ? never : F }[keyof M];
type KeyHoldingFields<M> = { readonly [F in KeyHoldingFieldName<M>]: M[F] };

/**
 * One translation function per message type. Each function returns new values for those fields of
 * its message that could hold a key. Message types without such fields have no entry.
 */
type TranslationTable<Message extends { readonly type: string }> = {
  readonly [M in Message as [KeyHoldingFieldName<M>] extends [never] ? never : M["type"]]: (
    message: M,
    prefix: KeyPrefix,
  ) => KeyHoldingFields<M>;
};

const REQUEST_TRANSLATORS: TranslationTable<
  Extract<ClientRequest, { readonly type: KeyRequestType }>
> = {
  Get: ({ key }, prefix) => ({ key: prefix.add(key) }),
  Put: ({ key, value }, prefix) => ({ key: prefix.add(key), value }),
  Delete: ({ key }, prefix) => ({ key: prefix.add(key) }),
  Range: (range, prefix) => prefix.addToRange(range),
  History: (request, prefix) => ({
    ...prefix.addToRange(request),
    // Bypasses the length check of `prefix.add`: a cursor's key may be a range bound, which can
    // exceed the maximum key length.
    cursor: mapCursorKey(request.cursor, (key) => Buffer.concat([prefix.bytes, key])),
  }),
  Txn: (request, prefix) => {
    const transaction = addPrefixToTransaction(request.transaction, prefix);
    // Throws if the prefixes make the transaction too large for a message.
    transactionBytes(transaction);
    return { transaction };
  },
  // A lease's keys are listed in pages, each starting after `keysAfter`. For the first page,
  // `keysAfter` is empty, so translating it gives just the prefix. The listing then skips the keys
  // that sort before the namespace.
  LeaseTimeToLive: ({ keysAfter }, prefix) => ({
    keysAfter: keysAfter === undefined ? undefined : prefix.add(keysAfter),
  }),
};

const REPLY_TRANSLATORS: TranslationTable<ReplyTo<KeyRequestType>> = {
  GetReply: ({ found }) => ({ found }),
  RangeReply: ({ kvs, packed, rest }, prefix) => ({
    kvs: (packed === undefined ? kvs : unpackRecords(packed)).map((record) =>
      prefix.removeFromRecord(record),
    ),
    packed: undefined,
    rest: rest === null ? null : prefix.removeFromRange(rest),
  }),
  HistoryReply: ({ changes, rest }, prefix) => ({
    changes: changes.map((change) => ({ ...change, kv: prefix.removeFromRecord(change.kv) })),
    rest: mapCursorKey(rest, (key) => prefix.remove(key)),
  }),
  TxnReply: ({ answer }, prefix) => ({ answer: removePrefixFromAnswers(answer, prefix) }),
  LeaseTimeToLiveReply: ({ keys, hasMoreKeys = false }, prefix) => {
    const namespaceKeys = keys.filter((key) => prefix.has(key)).map((key) => prefix.remove(key));
    // The keys are sorted, so once a key outside the namespace appears, later pages have no key of
    // the namespace.
    return {
      keys: namespaceKeys,
      hasMoreKeys: hasMoreKeys && namespaceKeys.length === keys.length,
    };
  },
};

/** @throws RequestError `tooLarge`. */
export function addPrefixToRequest(request: ClientRequest, prefix: KeyPrefix): ClientRequest {
  return translate(REQUEST_TRANSLATORS, request, prefix);
}

export function removePrefixFromReply(reply: ClientReply, prefix: KeyPrefix): ClientReply {
  return translate(REPLY_TRANSLATORS, reply, prefix);
}

function translate<Message extends { readonly type: string }>(
  table: Readonly<Record<string, (message: never, prefix: KeyPrefix) => object>>,
  message: Message,
  prefix: KeyPrefix,
): Message {
  return { ...message, ...table[message.type]?.(message as never, prefix) };
}

function mapCursorKey(
  cursor: HistoryCursor | null,
  change: (key: Uint8Array) => Uint8Array,
): HistoryCursor | null {
  return cursor === null || cursor.key === null ? cursor : { ...cursor, key: change(cursor.key) };
}

function addPrefixToTransaction(
  { compare, success, failure }: Transaction,
  prefix: KeyPrefix,
): KeyHoldingFields<Transaction> {
  const add = (operation: Operation): Operation => {
    switch (operation.kind) {
      case "put":
        return { ...operation, key: prefix.add(operation.key) };
      case "range":
      case "deleteRange":
        return { ...operation, ...prefix.addToRange(operation) };
      case "txn":
        return { ...operation, ...addPrefixToTransaction(operation, prefix) };
    }
  };
  return {
    compare: compare.map((condition) => ({ ...condition, ...prefix.addToRange(condition) })),
    success: success.map(add),
    failure: failure.map(add),
  };
}

function removePrefixFromAnswers(
  { succeeded, responses }: TransactionAnswer,
  prefix: KeyPrefix,
): TransactionAnswer {
  const remove = (answer: OperationAnswer): OperationAnswer => {
    switch (answer.kind) {
      case "put":
        return {
          ...answer,
          prevKv: answer.prevKv === null ? null : prefix.removeFromRecord(answer.prevKv),
        };
      case "range":
        return { ...answer, kvs: answer.kvs.map((kv) => prefix.removeFromRecord(kv)) };
      case "deleteRange":
        return { ...answer, prevKvs: answer.prevKvs.map((kv) => prefix.removeFromRecord(kv)) };
      case "txn":
        return { ...answer, ...removePrefixFromAnswers(answer, prefix) };
    }
  };
  return { succeeded, responses: responses.map(remove) };
}
