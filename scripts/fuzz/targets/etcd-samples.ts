import { RequestGenerator, SeededRandom } from "@quorate/sim";
import type { Field, Method, MethodKind } from "@quorate/wire/etcd";
import { Message, METHODS } from "@quorate/wire/etcd";
import { toTxnRequest } from "../../../packages/sim/src/etcd/etcd-messages.ts";

export type AnyMethod = Method<object, object, MethodKind>;

export const ALL_METHODS: readonly AnyMethod[] = Object.values(METHODS) as AnyMethod[];

/** A request, and the position of its method in {@link ALL_METHODS}. */
export interface Sample {
  readonly method: number;
  readonly type: Message<object>;
  readonly request: object;
}

const SCALARS = {
  bytes: Buffer.from("key"),
  string: "name",
  bool: true,
  int64: 2 ** 40,
  uint32: 7,
  leaseId: "ffffffffffffff00",
  watchId: 2n ** 62n + 1n,
  memberId: "8e9e05c52164694d",
};
/** Transactions are the only recursive requests, so they get as many samples as all others together. */
const TRANSACTIONS = 40;

/** A request of every method with every field set, and generated transactions. */
export function sampleRequests(): Sample[] {
  const generator = new RequestGenerator(new SeededRandom("etcd samples"), {
    store: { revision: 9, compactRevision: 3, recordOf: () => null },
    keyCount: 4,
    limits: { keyBytes: 20, valueBytes: 40, operations: 8 },
  });
  const type = METHODS.Txn.request as Message<object>;
  const method = ALL_METHODS.findIndex(({ request }) => request === type);
  return [
    ...ALL_METHODS.map(({ request }, at) => ({
      method: at,
      type: request,
      request: populateMessage(request, 3),
    })),
    ...Array.from({ length: TRANSACTIONS }, () => ({
      method,
      type,
      request: toTxnRequest(generator.oneOf(["Txn"]).transaction),
    })),
  ];
}

function populateMessage(message: Message<unknown>, depth: number): object {
  const sampleValue = ({ type }: Field): unknown => {
    if (type instanceof Message) return depth === 0 ? {} : populateMessage(type, depth - 1);
    return typeof type === "string" ? SCALARS[type] : 1;
  };
  // Only one member of a oneof counts.
  const members = message.fields.filter(({ isInOneOf }) => isInOneOf);
  const chosen = members[depth % members.length];
  const fields = message.fields.filter((field) => !field.isInOneOf || field === chosen);
  return Object.fromEntries(
    fields.map((field) => [
      field.name,
      field.isRepeated ? [sampleValue(field)] : sampleValue(field),
    ]),
  );
}
