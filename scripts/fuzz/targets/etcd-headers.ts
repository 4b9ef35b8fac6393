/* What the etcd port parses before a call's body. */
import { crc32 } from "node:zlib";
import { SeededRandom } from "@quorate/wire/random";
import { createClusterKey, issueNodeCertificate } from "@quorate/wire/pki";
import { signToken } from "../../../packages/node/src/api/etcd/tokens/token-format.ts";
import { Tokens } from "../../../packages/node/src/api/etcd/tokens/tokens.ts";
import { AuthorityFilter } from "../../../packages/node/src/api/etcd/transport/encoding/authority-filter.ts";
import { parseMetadata } from "../../../packages/node/src/api/etcd/transport/encoding/metadata.ts";
import { BYTE_MUTATIONS, concatBytes } from "../mutations.ts";
import type { Mutation, Target } from "../target.ts";
import { assertProperty } from "../target.ts";

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));

/** Lines of `name=value`. */
export function metadataTarget(): Target {
  return {
    name: "etcd-metadata",
    seeds: [
      "token=a.b.c, d\nhasleader=true\ngrpc-timeout=4999m",
      "grpc-metadata-token=a.b.c\ngrpc-metadata-hasleader=true\ngrpc-timeout=99999999H",
      "authorization=a.b.c\ngrpc-timeout=1n",
    ].map(bytesOf),
    mutations: [],
    check: (input) => {
      const lines = latin1(input).split("\n", 100);
      const headers = Object.fromEntries(lines.map((line) => line.split("=", 2))) as object;
      const { token, requiresLeader, timeoutMs } = parseMetadata({ ...headers });
      const isValid = timeoutMs === null || (Number.isFinite(timeoutMs) && timeoutMs >= 0);
      assertProperty(isValid, () => `a timeout of ${timeoutMs ?? 0} ms`);
      return `ok ${token === null} ${requiresLeader} ${timeoutMs === null}`;
    },
  };
}

function http2Frame(type: number, flags: number, body: Uint8Array = Buffer.of()): Uint8Array {
  return concatBytes([
    Buffer.of(0, 0, body.length, type, flags, 0, 0, 0, type === 1 ? 1 : 0),
    body,
  ]);
}

/** The frames of an HTTP/2 connection, from its preface. */
export function firstRequestTarget(): Target {
  const literal = (field: number, text: string): Uint8Array =>
    Uint8Array.of(field, text.length, ...bytesOf(text));
  const fields = [literal(0x45, "/etcdserverpb.KV/Range"), literal(0x41, "http://127.0.0.1:2379")];
  const request = http2Frame(1, 5, concatBytes([Uint8Array.of(0x83, 0x86), ...fields]));
  const preface = bytesOf("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  const [settings, ack] = [http2Frame(4, 0), http2Frame(4, 1)];
  const windowUpdate = http2Frame(8, 0, Uint8Array.of(0, 1, 0, 0));
  return {
    name: "etcd-first-request",
    seeds: [
      [preface, settings, ack, request],
      [preface, settings, windowUpdate, request, ack, request],
      [preface, http2Frame(4, 0, new Uint8Array(6)), request],
    ].map((parts) => concatBytes(parts)),
    mutations: [],
    check: (input) => {
      const random = new SeededRandom(`chunks of ${crc32(input)}`);
      const whole = applyFilter(input, () => input.length);
      const split = applyFilter(input, () => 1 + random.exponential(8));
      assertProperty(
        [0, 9].includes(input.length - whole.length),
        () => "the repair changes a length",
      );
      assertProperty(Buffer.compare(whole, split) === 0, () => "the result depends on the chunks");
      return `ok ${input.length - whole.length}`;
    },
  };
}

/** Passes the input through the filter, and returns the bytes that node:http2 would read. */
function applyFilter(input: Uint8Array, size: () => number): Uint8Array {
  const filter = new AuthorityFilter();
  filter.dropsNextSettingsAck = true;
  const bytes = Buffer.from(input);
  const passed: Buffer[] = [];
  for (let at = 0; at < bytes.length;) {
    const chunk = bytes.subarray(at, at + size());
    at += chunk.length;
    passed.push(filter.process(chunk));
  }
  return Buffer.concat([...passed, filter.unforwardedBytes()]);
}

/** A token, and after a newline the CA that the node trusts. That makes a finding reproducible. */
export async function tokensTarget(): Promise<Target> {
  const key = await createClusterKey("fuzz");
  const issued = await issueNodeCertificate(key, { name: "n1" });
  const claims = { user: "alice", passwordVersion: 7, origin: "o1", expiresAtMs: 2 ** 48 };
  const tokenWith = (cert: string): string => signToken(claims, { ...issued, ca: [], cert });
  return {
    name: "etcd-tokens",
    seeds: [issued.cert, issued.cert + issued.ca].map((cert) =>
      bytesOf(`${tokenWith(cert)}\n${issued.ca}`),
    ),
    mutations: [changeTokenPart],
    check: (input) => {
      const [token = "", ...ca] = latin1(input).split("\n");
      const principal = new Tokens({
        clusterId: "fuzz",
        tls: { current: { ca: [ca.join("\n")], cert: "", key: "" } },
        members: () => ["n1"],
        origin: () => "o1",
        wallMs: () => Date.now(),
      }).principalOf(token);
      if (principal === null) return "refused";
      const signed = { kind: "user", name: "alice", credential: { kind: "password", version: 7 } };
      assertProperty(
        JSON.stringify(principal) === JSON.stringify(signed),
        () => "a forged token is valid",
      );
      return "ok";
    },
  };
}

/** Changes the decoded bytes of the claims, the signature or a certificate. */
const changeTokenPart: Mutation = (input, random) => {
  const [token = "", ...ca] = latin1(input).split("\n");
  const parts = token.split(".");
  const at = random.below(parts.length);
  const part = new Uint8Array(Buffer.from(parts[at] ?? "", "base64url"));
  parts[at] = Buffer.from(random.pick(BYTE_MUTATIONS)(part, random, part)).toString("base64url");
  return bytesOf([parts.join("."), ...ca].join("\n"));
};
