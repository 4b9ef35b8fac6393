/** Amazon's SDK against token services on loopback. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { findCredentials } from "../../src/archive/credential-sources.ts";
import { openTarget } from "../../src/archive/open-target.ts";
import { RenewedCredentials, type S3Keys } from "../../src/archive/s3-credentials.ts";
import type { CommandError } from "../../src/shell/errors.ts";

type Reply = readonly [status: number, body: string] | null;
type Variables = Record<string, string>;

const ROLE = "arn:aws:iam::123456789012:role/archiver";
const EXPIRY = "2099-01-01T00:00:00Z";
const REFUSAL: Reply = [
  403,
  "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>",
];

/** A null reply never comes. */
async function serve(
  t: TestContext,
  reply: (request: IncomingMessage, body: string) => Reply,
): Promise<string> {
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const answer = reply(request, body);
      return answer === null ? null : response.writeHead(answer[0]).end(answer[1]);
    });
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Replies as the token service, a container's agent or an instance's metadata service. */
function issue(id: string, body = ""): Reply {
  const keys = { AccessKeyId: id, SecretAccessKey: "s", Token: "t", Expiration: EXPIRY };
  const action = new URLSearchParams(body).get("Action");
  if (action === null) return [200, JSON.stringify(keys)];
  const fields = Object.entries(keys).map(([name, value]) => `<${name}>${value}</${name}>`);
  const result = `<${action}Result><Credentials>${fields.join("")}</Credentials></${action}Result>`;
  return [200, `<${action}Response>${result}</${action}Response>`];
}

function fileWith(t: TestContext, contents: string): string {
  const path = join(temporaryFolder(t), "file");
  writeFileSync(path, contents);
  return path;
}

/** Sets the variables for one test, on a machine that has the role `MACHINE`. */
async function setVariables(t: TestContext, variables: Variables): Promise<void> {
  const before = { ...process.env };
  t.after(() => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
    Object.assign(process.env, before);
  });
  const metadata = await serve(t, ({ url = "" }) =>
    url.endsWith("/role") ? issue("MACHINE") : [200, "role"],
  );
  const machine = {
    AWS_EC2_METADATA_SERVICE_ENDPOINT: metadata,
    AWS_EC2_METADATA_DISABLED: "false",
  };
  Object.assign(process.env, machine, variables);
}

async function keyId(timing = { idleTimeoutMs: 60_000, deadlineMs: 60_000 }): Promise<string> {
  const credentials = await findCredentials("eu-west-1", process.env, timing);
  return (await credentials.current()).accessKeyId;
}

function saying(pattern: RegExp): (error: CommandError) => boolean {
  return ({ message, why }) => {
    assert.match([message, ...why].join("; "), pattern);
    return true;
  };
}

function profile(t: TestContext, lines: string): Variables {
  const base = "[profile base]\naws_access_key_id=base\naws_secret_access_key=s\n";
  return { AWS_PROFILE: "p", AWS_CONFIG_FILE: fileWith(t, `${base}[profile p]\n${lines}\n`) };
}

const TOKEN_SOURCES: Record<string, (t: TestContext) => Variables> = {
  "the web identity": (t) => ({
    AWS_ROLE_ARN: ROLE,
    AWS_WEB_IDENTITY_TOKEN_FILE: fileWith(t, "token"),
  }),
  "the profile with a role": (t) => profile(t, `role_arn=${ROLE}\nsource_profile=base`),
  "the profile with a web identity": (t) =>
    profile(t, `role_arn=${ROLE}\nweb_identity_token_file=${fileWith(t, "token")}`),
};

for (const [name, variablesOf] of Object.entries(TOKEN_SOURCES)) {
  const source = name.replace(/ with .*/u, "");

  test(`credentials: ${name} obeys the proxy and NO_PROXY`, async (t) => {
    await setVariables(t, {
      ...variablesOf(t),
      AWS_ENDPOINT_URL_STS: await serve(t, (_, body) => issue("DIRECT", body)),
      HTTP_PROXY: await serve(t, (_, body) => issue("PROXIED", body)),
    });
    assert.equal(await keyId(), "PROXIED");
    process.env["NO_PROXY"] = "127.0.0.0/8";
    assert.equal(await keyId(), "DIRECT");
  });

  test(`credentials: ${name} is named if the token service refuses or hangs`, async (t) => {
    let reply: Reply = REFUSAL;
    await setVariables(t, { ...variablesOf(t), AWS_ENDPOINT_URL_STS: await serve(t, () => reply) });
    await assert.rejects(keyId(), saying(new RegExp(`^${source}.*AccessDenied`, "u")));
    reply = null;
    const hanging = keyId({ idleTimeoutMs: 20, deadlineMs: 60_000 });
    await assert.rejects(hanging, saying(new RegExp(`^${source}.*made no progress`, "u")));
  });
}

test("credentials: empty variables and a default profile without keys leave the instance's role", async (t) => {
  const AWS_CONFIG_FILE = fileWith(
    t,
    "[default]\nregion=x\n#role_arn=a\n[profile b]\nrole_arn=b\n",
  );
  await setVariables(t, { AWS_CONFIG_FILE, AWS_PROFILE: "", AWS_ROLE_ARN: "" });
  assert.equal(await keyId(), "MACHINE");
  process.env["AWS_EC2_METADATA_DISABLED"] = "true";
  await assert.rejects(keyId(), saying(/no credentials.*AWS_EC2_METADATA_DISABLED/u));
});

const BROKEN_SOURCES: [string, (t: TestContext) => Variables, RegExp][] = [
  ["a missing profile", () => ({ AWS_PROFILE: "typo" }), /"typo" is missing/u],
  ["an empty profile", (t) => profile(t, "region=x"), /"p" is missing, or has no/u],
  ["a profile's missing base", (t) => profile(t, `role_arn=${ROLE}\nsource_profile=no`), /\[no\]/u],
  [
    "a default profile whose process fails",
    (t) => ({ AWS_CONFIG_FILE: fileWith(t, "[default]\ncredential_process=false\n") }),
    /"default" gave no/u,
  ],
  [
    "a default profile with half of its keys",
    (t) => ({
      AWS_SHARED_CREDENTIALS_FILE: fileWith(t, "[a]\r\n\r\n[default]\r\naws_access_key_id = x\r\n"),
    }),
    /"default" is incomplete.*aws_access_key_id/u,
  ],
  [
    "a default profile whose role has no source",
    (t) => ({ AWS_CONFIG_FILE: fileWith(t, `[default]\nrole_arn=${ROLE}\n`) }),
    /"default" is incomplete.*role_arn/u,
  ],
  [
    "a default profile with its keys in capitals, which the SDK does not read",
    (t) => ({
      AWS_CONFIG_FILE: fileWith(t, "[default]\nAWS_ACCESS_KEY_ID=x\nAWS_SECRET_ACCESS_KEY=s\n"),
    }),
    /"default" is incomplete.*AWS_ACCESS_KEY_ID.*need aws_access_key_id/u,
  ],
  ["an unreadable file", (t) => ({ AWS_CONFIG_FILE: temporaryFolder(t) }), /cannot be read/u],
  ["half a web identity", () => ({ AWS_ROLE_ARN: ROLE }), /go together/u],
  [
    "a missing token",
    (t) => ({ AWS_ROLE_ARN: ROLE, AWS_WEB_IDENTITY_TOKEN_FILE: join(temporaryFolder(t), "no") }),
    /web identity.*ENOENT/u,
  ],
];

for (const [name, variablesOf, pattern] of BROKEN_SOURCES) {
  test(`credentials: ${name} does not fall through to the machine's role`, async (t) => {
    await setVariables(t, variablesOf(t));
    await assert.rejects(keyId(), saying(pattern));
  });
}

test("credentials: a process that hangs is ended at the deadline", async (t) => {
  const pipe = join(temporaryFolder(t), "pipe");
  execFileSync("mkfifo", [pipe]);
  await setVariables(t, profile(t, `credential_process=exec cat 3>${pipe}`));
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const failure = assert.rejects(keyId(), saying(/did not reply/u));
  // The pipe opens when the process has started, and closes when it has ended.
  await using file = await open(pipe);
  t.mock.timers.tick(60_000);
  await failure;
  await file.readFile();
});

test("credentials: a failure quotes neither a command line nor a broken reply", async (t) => {
  const uri = await serve(t, () => [200, '{"SecretAccessKey":hidden}']);
  await setVariables(t, { AWS_CONTAINER_CREDENTIALS_FULL_URI: uri });
  await assert.rejects(keyId(), saying(/S3; its reply is not valid JSON$/u));
  Object.assign(process.env, profile(t, "credential_process=echo locked >&2 && false hidden"));
  await assert.rejects(keyId(), saying(/S3; its credential_process failed\. locked$/u));
});

test("credentials: keys that the bucket calls expired are replaced once", async (t) => {
  let issued = 0;
  let validId = "KEY2";
  await setVariables(t, {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: await serve(t, () => issue(`KEY${(issued += 1)}`)),
    AWS_ENDPOINT_URL_S3: await serve(t, ({ headers }) =>
      headers.authorization?.includes(validId) === true
        ? [200, "value"]
        : [400, "<Error><Code>ExpiredToken</Code></Error>"],
    ),
  });
  const target = await openTarget("s3://bucket", { environment: process.env });
  assert.equal(String(await target.get("a")), "value");
  validId = "none";
  await assert.rejects(target.get("a"), saying(/ExpiredToken.*the container's role/u));
  assert.equal(issued, 3);
});

test("credentials: they are renewed before they expire, and outlast a failed renewal", async (t) => {
  let nowMs = 0;
  t.mock.method(Date, "now", () => nowMs);
  const keysNow = (): S3Keys => ({
    accessKeyId: `at ${nowMs}`,
    secretAccessKey: "s",
    expiration: new Date(nowMs + 1000),
  });
  let isDown = false;
  const credentials = new RenewedCredentials("test", keysNow(), () =>
    isDown ? Promise.reject(new Error("down")) : Promise.resolve(keysNow()),
  );
  const idAt = async (atMs: number): Promise<string> => {
    nowMs = atMs;
    const { accessKeyId } = await credentials.current();
    await nextTurn();
    return accessKeyId;
  };
  assert.deepEqual([await idAt(499), await idAt(500), await idAt(501)], ["at 0", "at 0", "at 500"]);
  isDown = true;
  assert.deepEqual([await idAt(1000), await idAt(1499)], ["at 500", "at 500"]);
  await assert.rejects(idAt(1500), /down/u);
  isDown = false;
  assert.equal(await idAt(1501), "at 1501");
});
