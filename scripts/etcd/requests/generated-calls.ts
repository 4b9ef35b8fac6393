/* The request generator's requests as calls of etcd's API. */
import { RequestGenerator } from "@quorate/sim";
import type { KeyValue, MethodName } from "@quorate/wire/etcd";
import { Message, METHODS } from "@quorate/wire/etcd";
import type { SeededRandom } from "@quorate/wire/random";
import { type EtcdCall, etcdCallOf } from "../../../packages/node/test/limits/etcd-requests.ts";
import type { Fields } from "./unusual-protobuf.ts";
import { UNKNOWN_ENUMS } from "./tolerances.ts";

/** Few keys, so that requests conflict. Values are small, so that thousands of replies take seconds. */
const OPTIONS = { keyCount: 4, limits: { valueBytes: 20_000 } };
const KEY_TYPES = ["Get", "Range", "Watch", "Put", "Delete", "Txn", "Compact"] as const;
const LEASE_TYPES = [
  "LeaseGrant",
  "LeaseRevoke",
  "LeaseKeepAlive",
  "LeaseTimeToLive",
  "Leases",
] as const;
/** No run takes this long, so no lease expires, and timing does not decide the order of their list. */
const LONG_TTL_SECONDS = 3600;
/** The share of numbers that are replaced by one that only etcd's API can express. */
const ETCD_ONLY_FRACTION = 0.01;

export class GeneratedCalls {
  /** What the generator knows about the store. The comparison keeps it current. */
  readonly store = {
    revision: 1,
    compactRevision: 0,
    records: [] as readonly KeyValue[],
    recordOf: (key: Uint8Array): KeyValue | null =>
      this.store.records.find((record) => Buffer.compare(record.key, key) === 0) ?? null,
  };
  readonly #random: SeededRandom;
  #generator: RequestGenerator | null = null;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** A call for keys, leases or a watch. The grant of a short lease is followed by its revocation. */
  next(): EtcdCall[] {
    const request = this.#current().oneOf([...KEY_TYPES, ...LEASE_TYPES]);
    const [name, message] = etcdCallOf(request);
    if (request.type !== "LeaseGrant") return [this.#withEtcdOnlyNumbers(name, message)];
    const { id, ttl } = message as { id: string; ttl: number };
    if (ttl < LONG_TTL_SECONDS && this.#random.chance(0.2)) {
      return [
        [name, { id, ttl: ttl - 2 }],
        ["LeaseRevoke", { id }],
      ];
    }
    return [[name, { id, ttl: ttl < LONG_TTL_SECONDS ? (ttl + 1) * LONG_TTL_SECONDS : ttl }]];
  }

  /** Changes of users and roles, apart from those of certificates and settings. */
  accessChanges(): EtcdCall[] {
    return this.#current()
      .oneOf(["ChangeAccess"])
      .changes.filter(
        (change) => ("user" in change || "role" in change) && !/Certificate/u.test(change.kind),
      )
      .map((change) => etcdCallOf({ type: "ChangeAccess", changes: [change] }));
  }

  /** Each generator has its own mix of requests. */
  #current(): RequestGenerator {
    if (this.#random.chance(0.005)) this.#generator = null;
    return (this.#generator ??= new RequestGenerator(this.#random, {
      store: this.store,
      ...OPTIONS,
    }));
  }

  #withEtcdOnlyNumbers(name: MethodName, message: object): EtcdCall {
    const change = (type: Message<unknown>, fields: Fields): Fields => {
      const entries = type.fields.map(({ name: key, type: inner, isRepeated }) => {
        const mutateValue = (value: unknown): unknown => {
          if (value === undefined) return value;
          if (inner instanceof Message) return change(inner, value as Fields);
          if (!this.#random.chance(ETCD_ONLY_FRACTION)) return value;
          if (inner === "int64") return -this.#random.between(1, 3);
          if (typeof inner === "string") return value;
          // etcd's gateway cannot encode a negative number in a list.
          return this.#random.pick(UNKNOWN_ENUMS.filter((number) => number > 0 || !isRepeated));
        };
        return [
          key,
          isRepeated
            ? (fields[key] as unknown[] | undefined)?.map(mutateValue)
            : mutateValue(fields[key]),
        ];
      });
      return Object.fromEntries(entries) as Fields;
    };
    return [name, change(METHODS[name].request, message as Fields)];
  }
}
