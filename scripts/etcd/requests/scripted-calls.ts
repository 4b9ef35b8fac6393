/* Calls that the generator has no request for, and bodies that are not legal. */
import type { MethodName } from "@quorate/wire/etcd";
import type { EtcdCall } from "../../../packages/node/test/limits/etcd-requests.ts";
import type { DifferenceName } from "../differences.ts";
import type { Comparison, EncodedCall } from "./comparison.ts";
import { applyMasks } from "./tolerances.ts";

const bytes = (text: string): Buffer => Buffer.from(text);
const [name, key, value] = [bytes("office"), bytes("office/51"), bytes("me")];

/** Compares lock and election calls. None of them blocks. */
export async function compareLocks(comparison: Comparison, api: EncodedCall["api"]): Promise<void> {
  const send = async (...calls: EtcdCall[]): Promise<string> => {
    let reply = "";
    for (const call of calls) reply = (await comparison.call(call, api)) ?? "";
    return reply;
  };
  const lease = "51";
  const campaignReply = await send(
    ["Lock", { name, lease }],
    ["LeaseGrant", { id: lease, ttl: 3600 }],
    ["Lock", { name, lease }],
    ["Unlock", { key }],
    ["Unlock", { key }],
    ["Unlock", {}],
    ["Leader", { name }],
    ["Campaign", { name, lease: "52", value }],
    ["Campaign", { name, lease }],
  );
  const leader = { name, key, lease, rev: Number(/"rev":"(\d+)"/u.exec(campaignReply)?.[1]) };
  const observe = comparison.encode(["Observe", { name }], api);
  const observers = [comparison.etcd, comparison.quorate].map((client) => client.open(observe));
  const waitForObservers = (count: number): Promise<unknown> =>
    Promise.all(observers.map((one) => one.until((text) => text.split("}}\n").length > count)));
  await waitForObservers(1);
  await send(["Leader", { name }], ["Proclaim", { leader, value }], ["Leader", { name }]);
  await waitForObservers(2);
  for (const one of observers) one.cancel();
  comparison.check(observe, observers[0]?.text ?? "", observers[1]?.text ?? "");
  await send(
    ["Proclaim", { value }],
    ["Proclaim", { leader: { ...leader, rev: 1 }, value }],
    ["Resign", {}],
    ["Resign", { leader: { ...leader, rev: 1 } }],
    ["Resign", { leader }],
    ["Proclaim", { leader, value }],
    ["LeaseRevoke", { id: lease }],
    ["LeaseRevoke", {}],
    ["LeaseTimeToLive", { keys: true }],
    ["LeaseKeepAlive", {}],
  );
}

const LARGE = { key: bytes("large/"), rangeEnd: bytes("large0") };
const largePuts = (batch: number): object[] =>
  Array.from({ length: 128 }, (_, at) => {
    const padded = bytes(`large/${batch}/${at}`.padEnd(1000, "."));
    const sized = Buffer.alloc([0, 1, 2, 3, 200, 5000][at % 6] ?? 0, at);
    return {
      requestPut: { key: padded, value: sized, lease: at % 5 === 0 ? "ff00000000000001" : null },
    };
  });

/** Quorate has other encoders for large replies, which it sends in slices. */
export const LARGE_REPLY_CALLS: readonly EtcdCall[] = [
  ["LeaseGrant", { id: "ff00000000000001", ttl: 3600 }],
  ...[0, 1, 2, 3].map((batch): EtcdCall => ["Txn", { success: largePuts(batch) }]),
  ["Range", LARGE],
  ["Range", { ...LARGE, keysOnly: true, limit: 500, sortOrder: 2 }],
  ["Txn", { success: [{ requestRange: LARGE }, { requestRange: { key } }] }],
  ["DeleteRange", { ...LARGE, prevKv: true }],
  ["LeaseRevoke", { id: "ff00000000000001" }],
];

/** The records exceed what a write may return. A later watch of this revision would slow the proof down. */
export const LARGE_DELETE_CALLS: readonly EtcdCall[] = [
  ["LeaseGrant", { id: "ff00000000000001", ttl: 3600 }],
  ...Array.from({ length: 30 }, (_, batch): EtcdCall => ["Txn", { success: largePuts(batch) }]),
  ["DeleteRange", { ...LARGE, prevKv: true }],
  ["LeaseRevoke", { id: "ff00000000000001" }],
];

/** For a cluster of one member. None changes it. */
export const CLUSTER_CALLS: readonly EtcdCall[] = [
  ["Put", { key, value: Buffer.alloc(1_600_000) }],
  ["Put", { key, value: Buffer.alloc(2_200_000) }],
  ["MemberList", {}],
  ["MemberList", { linearizable: true }],
  ["MemberAdd", {}],
  ["MemberAdd", { peerUrls: ["no URL"], isLearner: true }],
  ["MemberRemove", { id: "ffffffffffffffff" }],
  ["MemberPromote", { id: "1234" }],
  ["MemberUpdate", { id: "1234", peerUrls: ["http://127.0.0.1:1"] }],
  ["MemberUpdate", { id: "1234" }],
  ["MoveLeader", { targetId: "1234" }],
  ["Status", {}],
  ["Alarm", {}],
  ["Alarm", { action: 2, memberId: "1234", alarm: 1 }],
  ["Defragment", {}],
  ["Hash", {}],
  ["HashKV", {}],
  ["HashKV", { revision: 1_000_000 }],
  ["AuthStatus", {}],
  ["AuthEnable", {}],
  ["Authenticate", { name: "nobody", password: "wrong" }],
  ["RoleGrantPermission", { name: "app" }],
];

/** A body in hexadecimal or JSON. With a difference, Quorate's reply must match the pattern instead. */
type Body = readonly [method: MethodName, body: string, differs?: DifferenceName, quorate?: RegExp];

const GRPC_BODIES: readonly Body[] = [
  ["Put", "0a0161 1001"],
  ["Put", "0a0161 1a0101"],
  ["Put", "0d61616161"],
  ["Put", "0a0161 0b0c"],
  ["Put", "0a0561"],
  ["Put", "0a0161 0000"],
  ["Put", "0a0161 7c"],
  ["Put", "0a0161 7b"],
  ["Put", "0a0161 7e"],
  ["Put", "0a0161 7900"],
  ["Put", "0a ffffffffffffffffff01"],
  ["Put", "0a0161 18 8080808080808080808000"],
  ["Put", ""],
  ["Txn", "1200"],
  ["Txn", "1204 1202 2200"],
  ["Txn", "0a05 1a0161 3801"],
  ["LeaseGrant", "0a00"],
  ["LeaseKeepAlive", "0a00"],
  ["Watch", "0a05 2d00000000"],
  ["RoleGet", "0a02fffe"],
  ["Range", "0a0161 1200", "emptyRangeEnd", /"raft_term":"\d+"\}\}\nstatus 0/u],
];

const REFUSED = ["malformed", /^HTTP 400 [^]*code":3/u] as const;
const ACCEPTED = ["jsonInput", /^HTTP 200 /u] as const;
const NO_ENUM = ["unknownEnums", /^HTTP 400 [^]*must be one of/u] as const;

const JSON_BODIES: readonly Body[] = [
  ["Range", ""],
  ["Range", "null", ...REFUSED],
  ["Range", "[]", ...REFUSED],
  ["Range", '{"key":', ...REFUSED],
  ["Range", '{"key":"YQ=="} trailing'],
  ["Range", '{"key":"YQ=="}{"key":"Yg=="}'],
  ["Range", '{"key":"Yg==","key":"YQ=="}', ...ACCEPTED],
  ["Range", '{"key":"YQ==","range_end":"Yg==","rangeEnd":"AA==","count_only":true}', ...ACCEPTED],
  ["Range", '{"key":"YQ==","range_end":null,"rangeEnd":"AA==","count_only":true}', ...ACCEPTED],
  ["Range", '{"Key":"YQ=="}'],
  ["Range", '{"key":"Y\\nQ=="}', ...ACCEPTED],
  ["Range", '{"key":"not base64!"}', ...REFUSED],
  ["Range", '{"key":5}', ...REFUSED],
  ["Range", '{"key":[97]}', ...REFUSED],
  ["Range", '{"key":"YQ==","limit":1.5}', ...REFUSED],
  ["Range", '{"key":"YQ==","limit":""}', ...REFUSED],
  ["Range", '{"key":"YQ==","limit":"01"}', ...ACCEPTED],
  ["Range", '{"key":"YQ==","limit":" 1"}', ...REFUSED],
  ["Range", '{"key":"YQ==","limit":"9223372036854775807"}'],
  ["Range", '{"key":"YQ==","limit":"9223372036854775808"}', ...ACCEPTED],
  ["Range", '{"key":"YQ==","keys_only":"true"}', ...REFUSED],
  ["Range", '{"key":"YQ==","keys_only":1}', ...REFUSED],
  ["Range", '{"key":"YQ==","sort_order":"ascend"}', ...NO_ENUM],
  ["Range", '{"key":"YQ==","sort_order":"1"}', ...NO_ENUM],
  ["Txn", '{"success":{}}', ...REFUSED],
  ["Txn", '{"success":[null]}', ...REFUSED],
  ["Txn", '{"success":[{"request_range":null}]}'],
  ["Txn", '{"compare":[{"key":"YQ==","version":0,"value":""}]}', ...ACCEPTED],
  ["Txn", '{"success":[{"request_range":{"key":"YQ=="},"request_txn":{}}]}', ...ACCEPTED],
  ["LeaseKeepAlive", '{"ID":1001}{"ID":1002}'],
  ["LeaseKeepAlive", '{"ID":true}', ...REFUSED],
  ["LeaseTimeToLive", '{"id":1001}', ...ACCEPTED],
];

const PATHS: readonly (readonly [EncodedCall["api"], string])[] = [
  ["grpc", "/etcdserverpb.KV/Missing"],
  ["grpc", "/missing.Service/Range"],
  ["json", "/v3/kv/missing"],
  ["json", "/v3beta/kv/range"],
];

export async function compareBodies(comparison: Comparison): Promise<void> {
  await comparison.call(["Put", { key: bytes("b"), value }]);
  const bodies = [
    ...GRPC_BODIES.map((body) => ["grpc", body] as const),
    ...JSON_BODIES.map((body) => ["json", body] as const),
  ];
  for (const [api, [method, body, differs, pattern]] of bodies) {
    const encoded = api === "grpc" ? Buffer.from(body.replaceAll(" ", ""), "hex") : bytes(body);
    const sent = { api, name: method, message: {}, messages: [encoded] };
    const [etcdReply, quorateReply] = await Promise.all([
      comparison.etcd.sendRequest(sent),
      comparison.quorate.sendRequest(sent),
    ]);
    if (differs === undefined) comparison.check(sent, etcdReply, quorateReply);
    else if (pattern?.test(quorateReply) !== true) comparison.fail(sent, etcdReply, quorateReply);
    else if (applyMasks(etcdReply, sent) !== applyMasks(quorateReply, sent)) {
      comparison.note(differs);
    }
  }
  for (const [api, path] of PATHS) {
    const sent = { ...comparison.encode(["Range", { key }], api), path };
    comparison.check(
      sent,
      await comparison.etcd.sendRequest(sent),
      await comparison.quorate.sendRequest(sent),
    );
  }
}
