import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { RecoveryPlan } from "@quorate/wire";
import { clientHello } from "@quorate/wire";
import { dialerFor } from "@quorate/client/credentials";
import { askNode, surveyNode } from "@quorate/wire/founding";
import { systemStack } from "@quorate/wire/net";
import { createClusterKey, parseClusterKey, serializeClusterKey } from "@quorate/wire/pki";
import type { RecoveryProgress } from "@quorate/wire/recovery";
import { applyRecovery, cancelRecovery, planRecovery } from "@quorate/wire/recovery";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { Application, CommandContext } from "../../src/embedding/index.ts";
import { startCluster, startNode } from "../../src/embedding/index.ts";
import { replyTo } from "./operator.ts";

const LONG_TIMEOUT = { timeoutMs: GENEROUS_MS };
const PASSWORD = "correct horse battery";

function refusalIn(answer: Awaited<ReturnType<typeof askNode>>): string {
  return "reply" in answer && "message" in answer.reply ? answer.reply.message : "no refusal";
}

/** Counts its commands, so that one applied twice or not at all shows. */
class Counter implements Application {
  count = 0;
  lastIndex = 0;
  apply(_: Uint8Array, { index }: CommandContext): Uint8Array {
    this.lastIndex = index;
    return Buffer.from(String((this.count += 1)));
  }
  save = (): Uint8Array => Buffer.from(String(this.count));
  load(state: Uint8Array): void {
    this.count = Number(Buffer.from(state).toString());
  }
}

test("an unfinished quorum recovery preserves an embedded node's application state and users", async () => {
  const counters: Counter[] = [];
  const application = (): Counter => counters[counters.push(new Counter()) - 1] as Counter;
  await using cluster = await startCluster({ size: 2, secure: true, application });
  const { client, nodes, endpoints } = cluster;
  const [n1, n2] = nodes;
  assert.ok(n1 !== undefined && n2 !== undefined);
  await until("the user", async () => {
    if ((await client.auth.info(LONG_TIMEOUT)).users.length > 0) return true;
    const changes = [
      { kind: "addUser", user: "boss", password: PASSWORD },
      { kind: "grantRole", user: "boss", role: "root" },
    ] as const;
    return await client.auth.change(changes, LONG_TIMEOUT).then(
      () => true,
      () => false,
    );
  });
  const commandIndexes: number[] = [];
  for (const command of "abc") {
    await client.apply(command, LONG_TIMEOUT);
    await n1.caughtUp();
    commandIndexes.push(counters[0]?.lastIndex ?? 0);
  }
  const { revision } = await client.put("key", "old", LONG_TIMEOUT);
  await n2.stop();

  const credentials = String(cluster.credentials);
  const caller = { stack: systemStack, hello: clientHello("test", "test"), ...LONG_TIMEOUT };
  const admin = { ...caller, endpoints, dialer: dialerFor({ credentials }) };
  const { plan } = await eventually("a plan", () => planRecovery(admin).catch(() => null));
  const options = { ...admin, planId: plan.id, lost: ["n2"], wallMs: () => 0 };
  const { ca } = parseClusterKey(readFileSync(credentials, "utf8"));
  const boss = { ...caller, dialer: dialerFor({ credentials, user: "boss", password: PASSWORD }) };
  const stranger = { ...caller, dialer: dialerFor({ tls: { ca } }) };
  const sealAs = async (who: typeof boss, asked: RecoveryPlan): Promise<string> => {
    const request = { type: "Recover", requestId: 1, step: "seal", plan: asked } as const;
    return refusalIn(await askNode(who, n1.address, request));
  };
  const moved = plan.survivors.map((one) => ({ ...one, lastLogIndex: one.lastLogIndex - 1 }));
  assert.match(await sealAs(admin, { ...plan, survivors: moved }), /log of n1 has changed/u);
  assert.match(await sealAs(boss, plan), /only the admin/u);
  assert.equal(n1.status().waiting ?? null, null);

  const interruptedAt = (step: RecoveryProgress["step"]): Promise<void> => {
    const onProgress = (progress: RecoveryProgress): void => assert.notEqual(progress.step, step);
    return assert.rejects(applyRecovery({ ...options, onProgress }), { actual: step });
  };
  await interruptedAt("verifying");
  await assert.rejects(n1.caughtUp(), /stopped serving/u);
  const read = await askNode(stranger, n1.address, { type: "ReadCopy", requestId: 1, offset: 0 });
  assert.equal("reply" in read && "code" in read.reply && read.reply.code, "unauthenticated");
  assert.equal(
    await replyTo(
      stranger,
      n1.address,
      { type: "Cancel", requestId: 1 },
      { type: "Status", requestId: 1 },
    ),
    "noLeader: n1 has stopped serving for a recovery",
  );
  const sealed = await surveyNode(admin, n1.address);
  assert.ok("status" in sealed);
  const founders = [{ id: "n1", incarnation: sealed.status.incarnation }];
  const empty = { type: "Found", requestId: 1, step: "reserve", ballot: 1, founders } as const;
  assert.match(
    refusalIn(await askNode(admin, n1.address, empty)),
    /stopped serving for a recovery/u,
  );

  assert.deepEqual(await cancelRecovery(admin), ["n1"]);
  await until("the old state", () => (n1.status().waiting ?? null) === null);
  // The commit index on disk may lag, and without n2 nobody can tell n1 that the rest is committed.
  const { commitIndex } = n1.status();
  await until("the old commands", () => n1.status().lastApplied >= commitIndex);
  assert.equal(counters[0]?.count, commandIndexes.filter((index) => index <= commitIndex).length);

  await interruptedAt("copying");
  await interruptedAt("founding");
  await assert.rejects(cancelRecovery(admin), { code: "reserved" });
  await applyRecovery(options);
  await assert.rejects(client.get("key", LONG_TIMEOUT), { code: "historyChanged" });
  assert.equal(Buffer.from(await client.apply("d", LONG_TIMEOUT)).toString(), "4");
  await n1.caughtUp();
  assert.equal(counters[0]?.count, 4);
  assert.ok((await client.put("key", "new", LONG_TIMEOUT)).revision > revision + 1e9);
  assert.equal((await client.auth.info(LONG_TIMEOUT)).users.length, 1);
  assert.equal((await applyRecovery(options)).copy, null);
});

test("when a node restarts during a recovery from quorum loss, it still requires TLS", async (t) => {
  const folder = temporaryFolder(t);
  const credentials = join(folder, "cluster.key");
  writeFileSync(credentials, serializeClusterKey(await createClusterKey("quorate")), {
    mode: 0o600,
  });
  const endpoints = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const [first = "", second = ""] = endpoints;
  const members = { n1: first, n2: second };
  const settings = { "cluster-key": credentials };
  const start = (id: string, bootstrap = false) =>
    startNode({ id, members, dataDirectory: join(folder, id), bootstrap, settings });
  await using n1 = await start("n1", true);
  await using n2 = await start("n2", true);
  await until("TLS to be required", async () => {
    await n1.client.auth.change([{ kind: "requireTls" }], LONG_TIMEOUT).catch(() => null);
    return n1.status().security?.mode === "required";
  });
  await n2.stop();
  writeFileSync(join(folder, "n1", "notes.txt"), "");

  const caller = { stack: systemStack, hello: clientHello("test", "test"), ...LONG_TIMEOUT };
  const admin = { ...caller, endpoints, dialer: dialerFor({ credentials }) };
  const { plan } = await eventually("a plan", () => planRecovery(admin).catch(() => null));
  const options = { ...admin, planId: plan.id, lost: ["n2"], wallMs: () => 0 };
  const save = (): Promise<void> => Promise.reject(new Error("interrupted"));
  await assert.rejects(applyRecovery({ ...options, save }), /interrupted/u);
  await n1.stop();

  const starting = start("n1");
  await eventually("the sealed node", () => planRecovery(admin).catch(() => null));
  const plaintext = { ...caller, dialer: dialerFor({ credentials: false }) };
  const read = await askNode(plaintext, first, { type: "ReadCopy", requestId: 1, offset: 0 });
  await applyRecovery(options);
  await using again = await starting;
  assert.equal("tlsFailure" in read && read.tlsFailure, "tlsRequired");
  assert.deepEqual(
    again.status().members.map(({ id }) => id),
    ["n1"],
  );
});

test("cancelling a quorum recovery is refused if the endpoints belong to two different clusters", async () => {
  await using one = await startCluster({ size: 1 });
  await using other = await startCluster({ size: 1 });
  const caller = { stack: systemStack, hello: clientHello("test", "test"), ...LONG_TIMEOUT };
  const endpoints = [...one.endpoints, ...other.endpoints];
  const dialer = dialerFor({ credentials: false });
  await assert.rejects(cancelRecovery({ ...caller, endpoints, dialer }), { code: "mismatch" });
});
