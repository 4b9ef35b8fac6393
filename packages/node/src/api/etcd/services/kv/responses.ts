import type { OperationAnswer, TransactionAnswer } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";

type ResponseOp = etcd.Init<etcd.ResponseOp>;

/**
 * The responses to a transaction that left the store at `revision`. Their headers have only a
 * revision: the previous one up to the first change, and `revision` from there on.
 */
export function responsesOf({ responses }: TransactionAnswer, revision: number): ResponseOp[] {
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
