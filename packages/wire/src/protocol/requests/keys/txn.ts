import { TXN_CODE, TXN_REPLY_CODE } from "../../codec/body-values.ts";
import { asInteger } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import {
  answerFields,
  asTransaction,
  asTransactionAnswer,
  transactionFields,
} from "../../codec/transaction.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { Transaction, TransactionAnswer } from "../../store.ts";
import type { RequestDefinition } from "../definition.ts";
import type { SessionOperation, WritePosition } from "./write.ts";
import { asSessionOperation, sessionFields } from "./write.ts";

/** Executes a transaction atomically. */
export interface TxnRequest {
  readonly type: "Txn";
  readonly requestId: RequestId;
  /** Without a session, a request that is sent twice takes effect twice. */
  readonly session: SessionOperation | null;
  readonly transaction: Transaction;
}

export interface TxnReply extends WritePosition {
  readonly type: "TxnReply";
  readonly requestId: RequestId;
  readonly answer: TransactionAnswer;
}

/** Fields: requestId, session|nil, the steps of the transaction. */
const txnCodec: Codec<TxnRequest> = {
  code: TXN_CODE,
  toFields: (m, code) => [
    code,
    m.requestId,
    sessionFields(m.session),
    transactionFields(m.transaction),
  ],
  fromFields: (fields) => ({
    type: "Txn",
    requestId: asInteger(fields[1], "Txn.requestId"),
    session: asSessionOperation(fields[2], "Txn.session"),
    transaction: asTransaction(fields[3], "Txn.transaction"),
  }),
};

/** Fields: requestId, index, term, revision, the responses to the steps. */
const txnReplyCodec: Codec<TxnReply> = {
  code: TXN_REPLY_CODE,
  toFields: (m, code) => [code, m.requestId, m.index, m.term, m.revision, answerFields(m.answer)],
  fromFields: (fields) => ({
    type: "TxnReply",
    requestId: asInteger(fields[1], "TxnReply.requestId"),
    index: asInteger(fields[2], "TxnReply.index"),
    term: asInteger(fields[3], "TxnReply.term"),
    revision: asInteger(fields[4], "TxnReply.revision"),
    answer: asTransactionAnswer(fields[5], "TxnReply.answer"),
  }),
};

export const txnRequest: RequestDefinition<TxnRequest, TxnReply, "leader"> = {
  answeredBy: "leader",
  permission: "keys",
  effect: "write",
  capability: STORE_CAPABILITY,
  request: txnCodec,
  replies: { TxnReply: txnReplyCodec },
};
