/** Replies that a healthy server never gives. `npm run prove -- archive` uses a real one. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { readS3Settings } from "../../src/archive/s3-settings.ts";
import { S3Target } from "../../src/archive/s3-target.ts";
import { collect } from "./target-contract.ts";

const KEYS = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };
const BYTES = Buffer.from("value");

type Reply = (response: ServerResponse) => void;

function reply(status: number, body = "", headers: Record<string, string> = {}): Reply {
  return (response) => void response.writeHead(status, headers).end(body);
}

function refusal(status: number, code: string, headers: Record<string, string> = {}): Reply {
  return reply(status, `<Error><Code>${code}</Code><Message>No.</Message></Error>`, headers);
}

const RESET: Reply = (response) => void response.destroy();
const SILENCE: Reply = () => undefined;

/** A target whose server gives these replies in order, and then repeats the last. */
async function scripted(
  t: TestContext,
  replies: readonly Reply[],
  { idleMs = 60_000, signal = t.signal } = {},
): Promise<{ target: S3Target; requests: IncomingMessage[] }> {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const next = replies[requests.push(request) - 1] ?? replies.at(-1);
    request.resume().on("end", () => next?.(response));
  }).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const AWS_ENDPOINT_URL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const variables = { ...KEYS, AWS_ENDPOINT_URL, AWS_SESSION_TOKEN: "token" };
  const settings = readS3Settings("s3://bucket/p", variables);
  return { target: new S3Target(settings, signal, { idleMs, retryMs: [0, 0] }), requests };
}

test("the bucket's URL follows the region, the bucket's name and the endpoint", () => {
  const urlOf = (text: string, variables: Record<string, string>): string =>
    readS3Settings(text, { ...KEYS, ...variables }).bucketUrl;
  assert.equal(urlOf("s3://abc", {}), "https://abc.s3.us-east-1.amazonaws.com");
  assert.equal(
    urlOf("s3://a.c/d/", { AWS_REGION: "eu-west-1", AWS_DEFAULT_REGION: "other" }),
    "https://s3.eu-west-1.amazonaws.com/a.c",
  );
  assert.equal(
    urlOf("s3://abc", { AWS_REGION: "", AWS_DEFAULT_REGION: "cn-north-1" }),
    "https://abc.s3.cn-north-1.amazonaws.com.cn",
  );
  assert.equal(
    urlOf("s3://abc", {
      AWS_ENDPOINT_URL_S3: "http://a.example/s3/",
      AWS_ENDPOINT_URL: "http://b.example",
    }),
    "http://a.example/s3/abc",
  );
});

test("bad targets and variables are refused, without repeating a secret", () => {
  const cases: [string, Record<string, string>][] = [
    ...["", "s3://", "gs://abc", "s3://abc/../d", "s3://id:hidden@abc"].map(
      (text): [string, typeof KEYS] => [text, KEYS],
    ),
    ["s3://abc", { AWS_ACCESS_KEY_ID: "id" }],
    ["s3://abc", { ...KEYS, AWS_SESSION_TOKEN: "hidden\nhidden" }],
    ["s3://abc", { ...KEYS, AWS_REGION: "a.example/" }],
    ["s3://abc", { ...KEYS, AWS_ENDPOINT_URL: "a.example:9000" }],
    ["s3://abc", { ...KEYS, AWS_ENDPOINT_URL: "https://id:hidden@a.example" }],
  ];
  for (const [text, variables] of cases) {
    assert.throws(() => readS3Settings(text, variables), {
      code: "usage",
      message: /^(?!.*hidden)/su,
    });
  }
});

test("the signature covers the body and the session token", async (t) => {
  const { target, requests } = await scripted(t, [reply(200)]);
  await target.put("a b", BYTES);
  assert.equal(requests[0]?.url, "/bucket/p/a%20b");
  assert.match(String(requests[0].headers["x-amz-content-sha256"]), /^cd42404d52ad55cc/u);
  assert.match(
    requests[0].headers.authorization ?? "",
    /x-amz-content-sha256;x-amz-date;x-amz-security-token/u,
  );
});

test("only NoSuchKey means missing, and only passing failures are retried", async (t) => {
  const cut: Reply = (response) =>
    void response.writeHead(200, { "content-length": 9 }).write("half", () => response.destroy());
  const cases = [
    [refusal(404, "NoSuchKey"), "missing", 1],
    [refusal(404, "NoSuchBucket"), "denied", 1],
    [reply(404, "<html></html>"), "denied", 1],
    [refusal(403, "AccessDenied"), "denied", 1],
    [refusal(400, "RequestTimeout"), "unreachable", 3],
    [refusal(503, "SlowDown"), "unreachable", 3],
    [RESET, "unreachable", 3],
    [cut, "unreachable", 3],
  ] as const;
  for (const [one, failure, attempts] of cases) {
    const { target, requests } = await scripted(t, [one]);
    await assert.rejects(target.get("a"), { failure });
    assert.equal(requests.length, attempts);
  }
});

test("a silent server is unreachable, and a signal ends the wait for one", async (t) => {
  const impatient = await scripted(t, [SILENCE], { idleMs: 10 });
  await assert.rejects(impatient.target.get("a"), { failure: "unreachable" });
  const stop = new AbortController();
  const { target } = await scripted(t, [() => stop.abort(new Error("stopped"))], stop);
  await assert.rejects(target.get("a"), /stopped/u);
});

test("a redirect is not followed, and names the bucket's region", async (t) => {
  const headers = { "x-amz-bucket-region": "eu-west-1", location: "/elsewhere" };
  const { target, requests } = await scripted(t, [refusal(301, "PermanentRedirect", headers)]);
  await assert.rejects(target.get("a"), {
    failure: "denied",
    remedies: ["export AWS_REGION=eu-west-1"],
  });
  assert.equal(requests.length, 1);
});

test("after a refusal for a skewed clock, requests are signed with the server's time", async (t) => {
  const date = "Sat, 01 Jan 2000 12:00:00 GMT";
  const { target, requests } = await scripted(t, [
    refusal(403, "RequestTimeTooSkewed", { date }),
    reply(200),
  ]);
  await target.put("a", BYTES);
  assert.match(String(requests[1]?.headers["x-amz-date"]), /^20000101T12/u);
});

test("a create whose reply was lost, or that met a concurrent request, succeeds", async (t) => {
  const exists = refusal(412, "PreconditionFailed");
  const conflict = refusal(409, "ConditionalRequestConflict");
  const { target } = await scripted(t, [exists, conflict, RESET, exists, reply(200, "value")]);
  await target.create("a", BYTES);
});

test("a server without conditional writes is refused before it can overwrite anything", async (t) => {
  for (const one of [reply(200), refusal(501, "NotImplemented")]) {
    const { target, requests } = await scripted(t, [one]);
    await assert.rejects(target.create("a", BYTES), {
      failure: "denied",
      message: /conditional writes/u,
    });
    assert.ok(requests.every(({ url }) => url === "/bucket/p/.quorate-probe"));
  }
});

test("a listing goes on after an empty page, repeats a broken one, and is sorted", async (t) => {
  const page = (token: string | null, ...keys: string[]): string => {
    const more =
      token === null
        ? ""
        : `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`;
    const contents = keys.map((key) => `<Contents><Key>p/${key}</Key><Size>1</Size></Contents>`);
    return `<ListBucketResult xmlns="x">${more}${contents.join("")}</ListBucketResult>`;
  };
  const last = page(null, "a&amp;&#39;&#x22;");
  const pages = [page("1+/=", "", ".hidden", "b"), page("2"), last.slice(0, 40), last];
  const { target, requests } = await scripted(
    t,
    pages.map((xml) => reply(200, xml)),
  );
  assert.deepEqual(
    (await collect(target.list(""))).map(({ name }) => name),
    [`a&'"`, "b"],
  );
  assert.match(requests[1]?.url ?? "", /&continuation-token=1%2B%2F%3D$/u);
  const looping = await scripted(t, [reply(200, page("same"))]);
  await assert.rejects(collect(looping.target.list("")), /several pages/u);
});

test("an error inside the 200 that completes an upload fails it, and its parts are dropped", async (t) => {
  const file = join(temporaryFolder(t), "large");
  writeFileSync(file, Buffer.alloc(9 * 1024 * 1024));
  const begun =
    "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>";
  const part = reply(200, "", { etag: '"e"' });
  const { target, requests } = await scripted(t, [
    reply(200, begun),
    part,
    part,
    refusal(200, "InternalError"),
  ]);
  await assert.rejects(target.upload("a", file), { failure: "unreachable" });
  assert.equal(
    requests.map(({ method }) => method).join(" "),
    "POST PUT PUT POST POST POST DELETE",
  );
});
