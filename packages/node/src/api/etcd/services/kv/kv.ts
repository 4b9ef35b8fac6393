import type {
  Operation,
  OperationAnswer,
  Transaction,
  TransactionAnswer,
  TxnReply,
} from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { isOneKey } from "../../../../kv/mvcc/key-range.ts";
import { checkTransaction } from "../../../../kv/transaction/transaction-check.ts";
import type { Backend } from "../../backend.ts";
import { etcdError, isRefusal, MEMBER_STUCK_ERROR } from "../../errors.ts";
import type { Call, Handlers } from "../../rpc.ts";
import { hasReadOnlyBranch, onlyReads } from "./branches.ts";
import { withSendGracePeriod, withHeldView } from "./held-view.ts";
import type { RangeReads } from "./range-reads.ts";
import {
  translateDelete,
  translatePut,
  isSerializable,
  readsNegativeRevision,
  translateRange,
  translateRangeStream,
  translateTxn,
} from "./requests.ts";

const TXN_ATTEMPTS_MAX = 3;

export function kvHandlers(
  backend: Backend,
  reads: RangeReads,
): Handlers<"Range" | "RangeStream" | "Put" | "DeleteRange" | "Txn" | "Compact"> {
  return {
    Range: async (request, call) => {
      const selection = translateRange(request);
      const sender = backend.senderOf(call);
      const context = { sender, call, isSerializable: request.serializable };
      return await reads.range(selection, context);
    },
    RangeStream: async (request, call, responses) => {
      const selection = translateRangeStream(request);
      const context = {
        sender: backend.senderOf(call),
        call,
        isSerializable: request.serializable,
      };
      responses.send({ rangeResponse: await reads.stream(selection, context) });
    },
    Put: (request, call) => put(backend, request, call),
    DeleteRange: (request, call) =>
      request.prevKv
        ? deleteWithPrevKvs(backend, reads, request, call)
        : deleteRange(backend, request, call),
    Txn: (request, call) => txn(backend, reads, request, call),
    Compact: (request, call) => compact(backend, request, call),
  };
}

export function checkRequestSize({ requestBytes }: Call): void {
  if (requestBytes > LIMITS.etcdWriteBytes.value) {
    throw etcdError(Code.invalidArgument, "request is too large");
  }
}

function sendTxn(backend: Backend, transaction: Transaction, call: Call): Promise<TxnReply> {
  checkRequestSize(call);
  return backend.send({ type: "Txn", requestId: 1, session: null, transaction }, call);
}

function singleOperationTxn(operation: Operation): Transaction {
  return { compare: [], success: [operation], failure: [] };
}

async function put(
  backend: Backend,
  request: etcd.PutRequest,
  call: Call,
): Promise<etcd.Init<etcd.PutResponse>> {
  const operation = translatePut(request);
  const { key, value, lease, prevKv, ignoreValue, ignoreLease } = operation;
  if (lease === null && !prevKv && !ignoreValue && !ignoreLease) {
    checkRequestSize(call);
    const { revision } = await backend.send(
      { type: "Put", requestId: 1, key, value, ifRevision: null, session: null },
      call,
    );
    return { header: backend.header(revision) };
  }
  try {
    const { revision, answer } = await sendTxn(backend, singleOperationTxn(operation), call);
    return {
      ...toEtcdResponses(answer, revision)[0]?.responsePut,
      header: backend.header(revision),
    };
  } catch (error) {
    if (lease === null || !isRefusal(error, "keyNotFound")) throw error;
    // Outside a transaction, etcd checks the lease before the key.
    const { ttlMs } = await backend.send(
      { type: "LeaseTimeToLive", requestId: 1, leaseId: lease, keys: false },
      call,
    );
    throw ttlMs === null ? etcdError(Code.notFound, "requested lease not found") : error;
  }
}

export async function deleteRange(
  backend: Backend,
  request: etcd.DeleteRangeRequest,
  call: Call,
): Promise<etcd.Init<etcd.DeleteRangeResponse>> {
  const operation = translateDelete(request);
  if (isOneKey(operation) && !operation.prevKv) {
    checkRequestSize(call);
    const { revision, deleted } = await backend.send(
      { type: "Delete", requestId: 1, key: operation.key, ifRevision: null, session: null },
      call,
    );
    return { header: backend.header(revision), deleted: deleted ? 1 : 0 };
  }
  const { revision, answer } = await sendTxn(backend, singleOperationTxn(operation), call);
  const [response] = toEtcdResponses(answer, revision);
  return { ...response?.responseDeleteRange, header: backend.header(revision) };
}

/**
 * Deletes a range and returns the deleted records. The reply to a write has a size limit. If the
 * records exceed it, the store refuses the delete, and the delete is sent again without `prevKv`.
 * The records are then read separately, at the revision before the delete. A read view
 * (`viewBeforeDelete`) is held open meanwhile, so that compaction cannot remove them.
 */
async function deleteWithPrevKvs(
  backend: Backend,
  reads: RangeReads,
  request: etcd.DeleteRangeRequest,
  call: Call,
): Promise<etcd.Init<etcd.DeleteRangeResponse>> {
  try {
    return await deleteRange(backend, request, call);
  } catch (error) {
    if (!wasTooLarge(error) || call.isEnded) throw error;
  }
  const [sender, operation] = [backend.senderOf(call), translateDelete(request)];
  // Check the original request's permissions now: without `prevKv`, the delete below is not checked
  // for read permission.
  await sender.authorize({
    type: "Txn",
    requestId: 1,
    session: null,
    transaction: singleOperationTxn(operation),
  });
  return await withHeldView(backend, async (viewBeforeDelete) => {
    const response = await deleteRange(backend, { ...request, prevKv: false }, call);
    if (response.deleted === 0) return response;
    const revision = response.header?.revision ?? 0;
    try {
      const context = { sender, call, isSerializable: true };
      return await withSendGracePeriod(backend, viewBeforeDelete, () =>
        reads.readDeletedRecords(operation, { revision, viewBeforeDelete }, context),
      );
    } catch (cause) {
      if (!(cause instanceof EtcdError)) throw cause;
      // The delete has happened, so report `DataLoss`. Many other codes would make clients retry,
      // or assume that nothing was written.
      const message = `quorate: the delete took effect at revision ${revision}, but its records could not be sent: ${cause.message}`;
      throw new EtcdError(Code.dataLoss, message, { cause });
    }
  });
}

function wasTooLarge(error: unknown): boolean {
  return isRefusal(error, "tooLarge") && error.refusal.outcome === "notApplied";
}

async function txn(
  backend: Backend,
  reads: RangeReads,
  request: etcd.TxnRequest,
  call: Call,
): Promise<etcd.Init<etcd.TxnResponse>> {
  const transaction = translateTxn(request, backend.parts.service.maxTxnOps);
  try {
    if (onlyReads(transaction)) {
      const sender = backend.senderOf(call);
      const context = { sender, call, isSerializable: isSerializable(request) };
      const response = await reads.readOnlyTxn(transaction, context).catch((error: unknown) => {
        // etcd's clients never retry a transaction, so a stuck member passes it to the leader.
        if (error === MEMBER_STUCK_ERROR) return null;
        throw error;
      });
      if (response !== null) return response;
    }
    return await sendTxnWithReadFallback(backend, reads, transaction, call);
  } catch (error) {
    if (!isRefusal(error, "futureRevision") || !readsNegativeRevision(request)) throw error;
    throw etcdError(Code.outOfRange, "mvcc: required revision has been compacted");
  }
}

/**
 * Sends a transaction through the Raft log. If the transaction is refused as `tooLarge`, nothing
 * was written, and it is retried as a read, which can send a larger reply. The read succeeds if the
 * compares choose a branch that does not write.
 */
async function sendTxnWithReadFallback(
  backend: Backend,
  reads: RangeReads,
  transaction: Transaction,
  call: Call,
): Promise<etcd.Init<etcd.TxnResponse>> {
  for (let attempt = 1; ; attempt++) {
    const revisionBefore = backend.revision;
    try {
      const { revision, answer } = await sendTxn(backend, transaction, call);
      const responses = toEtcdResponses(answer, revision);
      return { header: backend.header(revision), succeeded: answer.succeeded, responses };
    } catch (error) {
      if (!wasTooLarge(error) || !hasReadOnlyBranch(transaction)) throw error;
      // Only a valid transaction may be retried as a read, so validate it here. The `tooLarge`
      // error may have been caused by a key that is too long. In that case the earlier validation
      // stopped at that key, and may have missed other errors.
      if (checkTransaction(transaction, backend.parts.service.maxTxnOps) !== null) throw error;
      const context = { sender: backend.senderOf(call), call, isSerializable: false };
      const response = await reads.readOnlyTxn(transaction, context);
      if (response !== null) return response;
      // The read gave no response, because the compares now choose a branch that writes. If the
      // store has not changed, the refused attempt took this same branch and would fail again, so
      // give up. Otherwise the refused attempt may have taken another branch, so retry.
      if (backend.revision === revisionBefore || attempt === TXN_ATTEMPTS_MAX) throw error;
    }
  }
}

async function compact(
  backend: Backend,
  request: etcd.CompactionRequest,
  call: Call,
): Promise<etcd.Init<etcd.HeaderResponse>> {
  const compactRevision = Math.max(0, request.revision);
  const { store, service } = backend.parts;
  // Report success if Quorate's automatic compaction has already removed the revision. etcd does
  // not compact by default, so the same request would succeed there.
  const wasAutoCompacted =
    compactRevision > store.requestedCompaction && compactRevision <= store.compactRevision;
  let revision: number | undefined;
  try {
    const nativeRequest = {
      type: "Compact",
      requestId: 1,
      session: null,
      compactRevision,
    } as const;
    ({ revision } = await backend.send(nativeRequest, call));
  } catch (error) {
    if (!isRefusal(error, "compacted")) throw error;
    // etcd accepts 0 for a store that has never been compacted.
    const isZeroOnUncompactedStore = error.refusal.compactRevision === 0 && request.revision === 0;
    if (!isZeroOnUncompactedStore && !wasAutoCompacted) throw error;
  }
  // Wait until this node has applied the compaction, so that later reads here see it. A read would
  // not wait by itself: it waits only for the store to reach a revision, and a compaction creates
  // no new revision.
  await new Promise((resolve) => service.access.catchUp(resolve));
  return { header: backend.header(revision) };
}

type ResponseOp = etcd.Init<etcd.ResponseOp>;

/**
 * Converts a transaction's results to etcd responses. `revision` is the store's revision after the
 * transaction. Each response header contains only a revision: `revision - 1` for operations that
 * precede the transaction's first write, and otherwise `revision`.
 */
function toEtcdResponses({ responses }: TransactionAnswer, revision: number): ResponseOp[] {
  let header = { revision: responses.some(changesStore) ? revision - 1 : revision };
  const translate = (answer: OperationAnswer): ResponseOp => {
    if (answer.kind === "txn") {
      const { succeeded } = answer;
      return { responseTxn: { header: {}, succeeded, responses: answer.responses.map(translate) } };
    }
    if (changesStore(answer)) header = { revision };
    switch (answer.kind) {
      case "put":
        return { responsePut: { header, prevKv: answer.prevKv } };
      case "deleteRange":
        return {
          responseDeleteRange: { header, deleted: answer.deleted, prevKvs: answer.prevKvs },
        };
      case "range":
        return {
          responseRange: { header, kvs: answer.kvs, more: answer.more, count: answer.count },
        };
    }
  };
  return responses.map(translate);
}

function changesStore(answer: OperationAnswer): boolean {
  if (answer.kind === "txn") return answer.responses.some(changesStore);
  return answer.kind === "put" || (answer.kind === "deleteRange" && answer.deleted > 0);
}
