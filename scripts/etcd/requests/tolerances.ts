/* What may differ between two replies. Apart from the masks, each rule belongs to a listed difference. */
import { BUILT_IN_ROLES, KEY_MAX_BYTES, withLegalBounds } from "@quorate/wire";
import type { MethodName } from "@quorate/wire/etcd";
import type { DifferenceName } from "../differences.ts";
import type { Fields } from "./unusual-protobuf.ts";
import { withOneEventPerLine, withOrderedTies } from "./reply-order.ts";

interface EtcdRequest {
  readonly name: MethodName;
  readonly message: Fields;
}

/** Normalizes `text`, which is either server's reply to `request`. */
type Rewrite = (text: string, request: EtcdRequest, etcdReply: string) => string;

const replaceRule =
  (pattern: RegExp, by: string, ...names: MethodName[]): Rewrite =>
  (text, { name }) =>
    names.length === 0 || names.includes(name) ? text.replaceAll(pattern, by) : text;

/** These differ between any two clusters of etcd too. A field that is missing still shows. */
const MASKS: readonly Rewrite[] = [
  // Depending on its build, etcd writes a space after each comma, so that nobody relies on the layout.
  replaceRule(/(?<=["}\]]|true|false|":\d+), (?=["{])/gu, ","),
  replaceRule(/"(cluster_id|member_id|raft_term)":"-?[1-9]\d*"/gu, '"$1":"N"'),
  replaceRule(/"TTL":"[1-9]\d*"/gu, '"TTL":"N"', "LeaseTimeToLive"),
  replaceRule(/"token":"[^"]+"/gu, '"token":"N"'),
  replaceRule(
    /"(ID|leader|dbSize\w*|raft[A-Z]\w+)":"-?[1-9]\d*"/gu,
    '"$1":"N"',
    "MemberList",
    "Status",
  ),
  replaceRule(/"https?:[^"]+"|(?<="name":)"\w+"/gu, '"N"', "MemberList"),
  // etcd keeps the keys of a lease in a hash table.
  (text) => text.replaceAll(/(?<="keys":\[)[^\]]*/gu, (keys) => keys.split(",").sort().join(",")),
];

export function applyMasks(text: string, request: EtcdRequest): string {
  return MASKS.reduce((result, mask) => mask(result, request, text), text);
}

/** Each of these removes one difference from both replies. */
const REWRITES: readonly (readonly [DifferenceName, Rewrite])[] = [
  ["jsonErrors", withCommonErrorFields],
  [
    "malformed",
    replaceRule(
      /grpc: failed to unmarshal the received message/gu,
      "grpc: error unmarshalling request",
    ),
  ],
  [
    "version",
    replaceRule(
      /"version":"[\d.]+"|,"(?:storageVersion|dbSizeQuota)":"[N\d.]+"|,"downgradeInfo":\{\}/gu,
      "",
      "Status",
    ),
  ],
  ["version", replaceRule(/,"hash_revision":"\d+"/gu, "", "HashKV")],
  ["hashes", replaceRule(/"hash":"?\d+"?/gu, '"hash":"N"')],
  ["permissionBounds", withLegalPermissions],
  ["rolePermissions", withDistinctPermissions],
  ["errorOrder", withOneRevisionError],
  ["sortTies", (text, { message }) => withOrderedTies(text, message)],
  ["eventBatches", withOneEventPerLine],
  ["compactedPut", withoutCompactedPuts],
  [
    "compactedWatch",
    replaceRule(
      /(?:"revision":"\d+",)?("raft_term.*"compact_revision":"-?\d+")(?:,"cancel_reason":"[^"]*")?/gu,
      "$1",
      "Watch",
    ),
  ],
];

/** At a watch's start revision, drops a put that etcd lacks if that revision then deletes its key. */
function withoutCompactedPuts(text: string, { message }: EtcdRequest, etcdReply: string): string {
  const start = Number((message["createRequest"] as Fields | undefined)?.["startRevision"]);
  return text.replaceAll(
    /^.*"events":\[\{("kv":\{("key":"[^"]*"),"create_revision":"\d+","mod_revision":"(\d+)").*\n/gmu,
    (line, ...[put, key, revision, offset]: [string, string, string, number]) => {
      const isDeleted = text.includes(`"kv":{${key},"mod_revision":"${revision}"}`, offset);
      return Number(revision) === start && isDeleted && !etcdReply.includes(`{${put}`) ? "" : line;
    },
  );
}

/** Keeps the code and the message, which each version of the gateway names in its own way. */
function withCommonErrorFields(text: string): string {
  return text.replaceAll(/^\{"(?:error|code)":.*/gmu, (line) => {
    const { error, ...outer } = JSON.parse(line) as Fields;
    const {
      code,
      grpc_code: oldCode,
      message,
    } = typeof error === "object" ? (error as Fields) : outer;
    return JSON.stringify({
      isInStream: typeof error === "object",
      code: code ?? oldCode,
      message,
    });
  });
}

/** Shortens the bounds that are longer than any key, as Quorate does when it grants a permission. */
function withLegalPermissions(text: string, { name }: EtcdRequest): string {
  if (name !== "RoleGet") return text;
  return text.replaceAll(/"key":"([^"]*)","range_end":"([^"]*)"/gu, (_, ...bounds: string[]) => {
    const [key = "", rangeEnd = ""] = bounds;
    const legal = withLegalBounds({
      key: Buffer.from(key, "base64"),
      rangeEnd: Buffer.from(rangeEnd, "base64"),
    });
    const [from, to] = [legal.key, legal.rangeEnd].map((one) =>
      Buffer.from(one).toString("base64"),
    );
    return `"key":"${from}","range_end":"${to}"`;
  });
}

/** Of a key for which etcd has several permissions, keeps only the distinct ranges. */
function withDistinctPermissions(text: string, request: EtcdRequest, etcdReply: string): string {
  const listed = withLegalPermissions(etcdReply, request);
  const isRepeated = (key: unknown): boolean => listed.split(`"key":"${String(key)}"`).length > 2;
  return text.replaceAll(/(?<="perm":)\[[^\]]*\]/gu, (list) => {
    const byKey = Map.groupBy(JSON.parse(list) as Fields[], ({ key }) => key);
    const ends = (all: Fields[]): string[] =>
      [...new Set(all.map((one) => String(one["range_end"])))].sort();
    return JSON.stringify(
      [...byKey].map(([key, all]) => (isRepeated(key) ? [key, ends(all)] : all)),
    );
  });
}

/** A transaction may read both at a negative revision and at a future one. */
function withOneRevisionError(text: string, { message }: EtcdRequest): string {
  const reads = (sign: number): boolean =>
    someNested(message, ({ revision }) => Math.sign(Number(revision)) === sign);
  return reads(-1) && reads(1) ? text.replace("is a future revision", "has been compacted") : text;
}

/** The known differences that explain why two replies differ, or else the two normalized replies. */
export function explainDifferences(
  request: EtcdRequest,
  etcdReply: string,
  quorateReply: string,
): { readonly names: DifferenceName[] } | { readonly rest: readonly [string, string] } {
  if (etcdReply === quorateReply) return { names: [] };
  const rewrite = (text: string, without?: DifferenceName): string =>
    REWRITES.reduce(
      (result, [name, one]) => (name === without ? result : one(result, request, etcdReply)),
      text,
    );
  const rest = [rewrite(etcdReply), rewrite(quorateReply)] as const;
  const isDenied = rest.map((text) => text.includes("etcdserver: permission denied"));
  const isInvalid = rest.map((text) => /^status 3 |"code":3,/mu.test(text));
  if (isDenied[0] !== isDenied[1] && isInvalid.some(Boolean)) return { names: ["errorOrder"] };
  if (rest[0] !== rest[1]) return { rest };
  const names = new Set(REWRITES.map(([name]) => name));
  return {
    names: [...names].filter((name) => rewrite(etcdReply, name) !== rewrite(quorateReply, name)),
  };
}

/** Whether the message, or one within it, passes `test`. */
function someNested(message: unknown, test: (fields: Fields) => boolean): boolean {
  if (typeof message !== "object" || message === null || message instanceof Uint8Array) {
    return false;
  }
  return test(message as Fields) || Object.values(message).some((inner) => someNested(inner, test));
}

/** No enum of the API has these values. */
export const UNKNOWN_ENUMS: readonly number[] = [-1, 7];

const BCRYPT_MAX_BYTES = 72;

const lengthOf = (value: unknown): number => (value as { length?: number } | null)?.length ?? 0;

function putsLongKey({ requestPut: put }: Fields): boolean {
  return lengthOf((put as Fields | undefined)?.["key"]) > KEY_MAX_BYTES;
}

/** Whether all keys of a range are too long. */
function holdsNoKey({ key, rangeEnd }: Fields): boolean {
  if (lengthOf(key) <= KEY_MAX_BYTES) return false;
  const legal = withLegalBounds({ key, rangeEnd: rangeEnd ?? Buffer.alloc(0) } as never);
  return compareKeys(legal.key, legal.rangeEnd) === 0;
}

/** Requests that only Quorate refuses. */
export const REFUSALS: readonly {
  readonly differs: DifferenceName;
  readonly quorate: RegExp;
  readonly when: (request: EtcdRequest) => boolean;
}[] = [
  {
    differs: "limits",
    quorate: /quorate: .*key|invalid auth management/u,
    when: ({ name, message }) =>
      name.endsWith("Permission")
        ? someNested(message, holdsNoKey)
        : someNested(name === "Put" ? { requestPut: message } : message, putsLongKey),
  },
  {
    differs: "leaseOwners",
    quorate: /permission denied/u,
    when: ({ name, message }) =>
      name === "LeaseRevoke" ||
      someNested(
        message,
        ({ lease, ignoreLease }) => typeof lease === "string" && ignoreLease === false,
      ),
  },
  {
    differs: "unknownEnums",
    quorate: /invalid (?:compare|sort)/u,
    when: ({ message }) =>
      someNested(message, ({ result, target, sortOrder, sortTarget }) =>
        [result, target, sortOrder, sortTarget].some((one) =>
          UNKNOWN_ENUMS.includes(one as number),
        ),
      ),
  },
  {
    differs: "names",
    quorate: /quorate: a user's name/u,
    when: ({ message }) => lengthOf(message["name"]) > 64,
  },
  {
    differs: "passwords",
    quorate: /quorate: a password must not be empty/u,
    when: ({ message }) => lengthOf(message["password"]) === 0,
  },
];

const isOpenEnd = (end: unknown): boolean => lengthOf(end) === 1 && (end as Uint8Array)[0] === 0;
const compareKeys = (a: unknown, b: unknown): number =>
  Buffer.compare(a as Uint8Array, b as Uint8Array);

/** The difference for which a generated call goes to neither server, because the stores would diverge. */
export function reasonToSkip(
  { name, message }: EtcdRequest,
  isRestricted: boolean,
): DifferenceName | null {
  const deletesAPut = someNested(message, ({ requestDeleteRange: range }) => {
    const { key, rangeEnd } = (range ?? {}) as Fields;
    return (
      isOpenEnd(rangeEnd) &&
      someNested(
        message,
        ({ requestPut: put }) => put !== undefined && compareKeys((put as Fields)["key"], key) >= 0,
      )
    );
  });
  if (deletesAPut) return "putAndOpenDelete";
  const hasOddRange = someNested(message, ({ key, rangeEnd }) =>
    isOpenEnd(rangeEnd)
      ? name === "Watch"
      : lengthOf(rangeEnd) > 0 && compareKeys(rangeEnd, key) <= 0,
  );
  if (isRestricted && hasOddRange) return "permissions";
  if (isRestricted && name === "LeaseKeepAlive") return "leaseOwners";
  const startsAtEmptyKey = someNested(
    message,
    ({ key, rangeEnd }) => lengthOf(key) === 0 && lengthOf(rangeEnd) > 0,
  );
  if (name.endsWith("Permission") && startsAtEmptyKey) return "rolePermissions";
  const role = message["role"] ?? (name.startsWith("Role") ? message["name"] : "");
  if ((BUILT_IN_ROLES as readonly unknown[]).includes(role)) return "builtInRoles";
  return lengthOf(message["password"]) > BCRYPT_MAX_BYTES ? "passwords" : null;
}
