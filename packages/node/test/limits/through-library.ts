import assert from "node:assert/strict";
import type { KeyRange, Operation, Transaction } from "@quorate/wire";
import type { Keys, QuorateClient } from "@quorate/client/lib";
import { compare, op } from "@quorate/client/lib";
import type { LimitsNode, Request } from "./limits-node.ts";

type Branches = Parameters<QuorateClient["txn"]>[0];

/** Makes the call of the client library that stands for a raw request. */
export async function callLibrary(
  { client, address }: LimitsNode,
  request: Request,
): Promise<unknown> {
  switch (request.type) {
    case "Get":
      return await client.get(request.key);
    case "Put":
      return await client.put(request.key, request.value);
    case "Delete":
      return await client.delete(request.key);
    case "Range":
      return await client.list(keysOf(request));
    case "Txn":
      return await client.txn(branchesOf(request.transaction));
    case "Apply":
      return await client.apply(request.command);
    case "LeaseGrant":
      return await client.grantLease(request.ttlMs, { keepAlive: false });
    case "Watch": {
      const watch = client.watch(keysOf(request));
      await watch.opened;
      return await watch.return();
    }
    case "SetFaults":
      return await client.setFaults(address, request.rules, request.ttlMs);
    case "AimFault":
      return await client.inspect(address).aim(request.fault, request.ttlMs);
    default:
      return assert.fail(`no limit of the table concerns ${request.type}`);
  }
}

function keysOf({ key, rangeEnd }: KeyRange): Keys {
  return rangeEnd.length === 0 ? key : { from: key, to: rangeEnd };
}

function branchesOf(transaction: Transaction): Branches {
  return {
    compare: transaction.compare.map((one) => compare(keysOf(one), one.target, "=", one.operand)),
    success: transaction.success.map(stepOf),
    failure: transaction.failure.map(stepOf),
  };
}

function stepOf(operation: Operation): NonNullable<Branches["success"]>[number] {
  switch (operation.kind) {
    case "put":
      return op.put(operation.key, operation.value, { lease: operation.lease });
    case "range":
      return op.list(keysOf(operation), { countOnly: operation.countOnly });
    case "deleteRange":
      return op.deleteRange(keysOf(operation), { prevKv: operation.prevKv });
    case "txn":
      return op.txn(branchesOf(operation));
  }
}
