import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import type { KeySpace, RevertOptions, RevertPreview } from "@quorate/client/lib";
import { ALL_KEYS, op } from "@quorate/client/lib";
import { KEY_MAX_BYTES, VALUE_MAX_BYTES } from "@quorate/wire";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import type { DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { resultOrError } from "../../../sim/src/clients/sim-program.ts";
import { simCertificate } from "../../../sim/src/network/sim-tls.ts";
import { type Scene, test } from "./scene.ts";

const APP = { prefix: "app/" };
const ONE_NODE = { hosts: ["n1"] };

async function setUp(scene: Scene, options: Partial<DeploymentOptions> = {}) {
  const cluster = await scene.cluster(options);
  return { cluster, client: scene.program("app", { endpoints: cluster.endpoints }).client };
}

async function contentOf(space: KeySpace): Promise<string[]> {
  const { kvs } = await space.list(ALL_KEYS);
  return kvs.map((record) => `${record.keyText()}=${record.text()}`);
}

/** Resolves with the revision after the last key. */
async function fill(space: KeySpace, name: string, count: number, value: string): Promise<number> {
  let revision = 0;
  for (let from = 0; from < count; from += 50) {
    const success = Array.from({ length: 50 }, (_, at) => op.put(`${name}${from + at}`, value));
    ({ revision } = await space.txn({ success }));
  }
  return revision;
}

function linesOf(preview: RevertPreview): string[] {
  return (["create", "change", "delete", "skip"] as const)
    .flatMap((action) => [...preview.steps(action)])
    .map(({ action, key, reason }) => `${reason ?? action} ${Buffer.from(key).toString()}`);
}

/** A test whose body runs as one simulated program. */
function revertTest(
  title: string,
  options: Partial<DeploymentOptions>,
  body: (setting: Awaited<ReturnType<typeof setUp>>, scene: Scene) => Promise<void>,
): void {
  test(`revert: ${title}`, async (scene) => {
    await scene.until(body(await setUp(scene, options), scene), 120_000);
  });
}

revertTest(
  "reverting a few keys to an earlier revision creates a single new revision, which can itself be reverted",
  {},
  async ({ client }) => {
    await client.txn({
      success: ["gone", "same", "wrong"].map((key) => op.put(`app/${key}`, "1")),
    });
    const { revision: toRevision } = await client.put("other", "1");
    await client.delete("app/gone");
    await client.put("app/same", "1");
    for (const key of ["app/wrong", "app/new", "other"]) await client.put(key, "2");
    const mistaken = await contentOf(client);
    let lines: string[] = [];
    const declined = await client.revert(APP, {
      toRevision,
      confirm: (preview) => (lines = linesOf(preview)).length === 0,
    });
    assert.deepEqual(lines, ["create app/gone", "change app/wrong", "delete app/new"]);
    assert.deepEqual([declined.created, await contentOf(client)], [0, mistaken]);

    const { revision, previewRevision } = await client.revert(APP, { toRevision });
    assert.equal(revision, declined.revision + 1);
    assert.deepEqual(await contentOf(client), [
      "app/gone=1",
      "app/same=1",
      "app/wrong=1",
      "other=2",
    ]);
    assert.equal((await client.revert(APP, { toRevision })).revision, revision, "nothing is left");
    await client.revert(APP, { toRevision: previewRevision });
    assert.deepEqual(await contentOf(client), mistaken);
  },
);

revertTest(
  "reverting keys to an earlier revision: when a key has changed since the preview, the key is skipped and reported",
  {},
  async ({ client }) => {
    await client.txn({ success: ["a", "b", "c", "d"].map((key) => op.put(key, "old")) });
    await client.txn({
      success: [op.deleteRange("a"), ...["b", "c", "d", "e"].map((key) => op.put(key, "bad"))],
    });
    const late = [
      op.put("a", "late"),
      op.put("b", "bad"),
      op.deleteRange("c"),
      op.put("e", "late"),
    ];
    const { changed, failed, failures } = await client.revert(ALL_KEYS, {
      toRevision: 1,
      confirm: async () => (await client.txn({ success: late })).succeeded,
    });
    assert.deepEqual(await contentOf(client), ["a=late", "b=bad", "d=old", "e=late"]);
    assert.deepEqual([changed, failed], [1, 4]);
    assert.deepEqual(failures.map(({ key }) => Buffer.from(key).toString()).sort(), [
      "a",
      "b",
      "c",
      "e",
    ]);
  },
);

revertTest("a revert skips lock keys and keys whose leases have ended", {}, async ({ client }) => {
  const grant = (leaseId: string) => client.grantLease(60_000, { leaseId });
  const [live, ended, ending] = [await grant("a1"), await grant("a2"), await grant("a3")];
  for (const lease of [live, ended, ending]) {
    await client.put(`app/of-${lease.id}`, "", { lease });
  }
  await client.put("app/lock/a1", "", { lease: live });
  const { revision: toRevision } = await client.put("app/plain", "");
  // The holder keeps its lease, so only the key's name shows that it must not come back.
  await client.deleteRange(APP);
  await ended.revoke();
  await client.put("app/lock/a4", "", { lease: await grant("a4") });
  const held = await client.lock("app/mutex");

  // Inside this namespace, the keys do not look like those of a lock.
  const within = await client.namespace("app/lock/").revert(ALL_KEYS, { toRevision });
  assert.deepEqual([within.created, within.deleted, within.skipped], [0, 0, 2]);
  const result = await client.revert(APP, {
    toRevision,
    confirm: async (preview) => {
      const skips = [
        "lock app/lock/a1",
        "lock app/lock/a4",
        `lock ${Buffer.from(held.key).toString()}`,
        "leaseEnded app/of-a2",
      ];
      assert.deepEqual(linesOf(preview).slice(3), skips);
      await ending.revoke();
      return true;
    },
  });
  assert.deepEqual([result.created, result.skipped, result.failed], [2, 5, 0]);
  await held.release();
  const { kvs } = await client.list(APP);
  const found = kvs.map((record) => `${record.keyText()} ${record.lease}`);
  assert.deepEqual(found, ["app/lock/a4 a4", "app/of-a1 a1", "app/plain null"]);
});

revertTest(
  "reverting keys to an earlier revision skips keys that are now attached to a different lease",
  ONE_NODE,
  async ({ client }) => {
    const grant = (leaseId: string) => client.grantLease(60_000, { leaseId });
    const [a, b, negative] = [
      await grant("a1"),
      await grant("b1"),
      await grant("fffffffffffffff0"),
    ];
    for (const key of ["leader", "member", "unleased", "election/161"]) {
      await client.put(`app/${key}`, "old", { lease: a });
    }
    await client.put("app/election/-16", "old", { lease: negative });
    const { revision: toRevision } = await client.put("app/permanent", "old");
    await client.deleteRange({ prefix: "app/election/" });
    for (const key of ["leader", "job"]) await client.put(`app/${key}`, "new", { lease: b });
    await client.put("app/member", "new", { lease: a });
    await client.put("app/permanent", "new", { lease: b });
    await client.put("app/unleased", "new");
    const confirm = (preview: RevertPreview): boolean => {
      assert.deepEqual(linesOf(preview), [
        "change app/member",
        "change app/unleased",
        "lock app/election/-16",
        "lock app/election/161",
        "leased app/job",
        "leased app/leader",
        "leased app/permanent",
      ]);
      return [...preview.steps("change")].every(({ lease }) => lease === "a1");
    };
    await client.revert(APP, { toRevision, confirm });
    const expected = ["job=new", "leader=new", "member=old", "permanent=new", "unleased=old"];
    assert.deepEqual(await contentOf(client.namespace("app/")), expected);
  },
);

revertTest(
  "a revert of maximum-size keys and values buffers them in a temporary file",
  ONE_NODE,
  async ({ client }) => {
    const space = client.namespace(Buffer.alloc(KEY_MAX_BYTES - 1, 0xff));
    const valueOf = (at: number) => Buffer.alloc(at < 4 ? VALUE_MAX_BYTES : 2600, at);
    for (let at = 0; at < 120; at++) await space.put(Uint8Array.of(at), valueOf(at));
    const { revision } = await space.deleteRange(ALL_KEYS);
    const options = { toRevision: revision - 1 };
    const ownFolder = process.env["TMPDIR"];
    process.env["TMPDIR"] = `${tmpdir()}/missing`;
    try {
      await assert.rejects(space.revert(ALL_KEYS, options), {
        outcome: "notApplied",
        message: /TMPDIR/u,
      });
    } finally {
      if (ownFolder === undefined) delete process.env["TMPDIR"];
      else process.env["TMPDIR"] = ownFolder;
    }
    const confirm = () => !readdirSync(tmpdir()).some((name) => name.startsWith("quorate-revert"));
    assert.equal((await space.revert(ALL_KEYS, { ...options, confirm })).created, 120);
    for await (const { key, value } of space.range(ALL_KEYS)) {
      assert.ok(valueOf(key[0] ?? 0).equals(value));
    }
  },
);

const SMALL = { ...ONE_NODE, storeLimits: { ...DEFAULT_STORE_LIMITS, maxBytes: 1_000_000 } };

revertTest(
  "a revert of keys finishes even if the revision that it restores is compacted midway",
  SMALL,
  async ({ client }, scene) => {
    const toRevision = await fill(client, "app/", 1500, "x".repeat(400));
    await client.deleteRange(APP);
    // A slow link gives the leader time to compact.
    scene.streams.faults = { ...scene.streams.faults, latencyMinUs: 150_000 };
    const reads: Promise<unknown>[] = [];
    const onProgress = () =>
      reads.push(resultOrError(client.list("app/0", { revision: toRevision })));
    assert.equal((await client.revert(APP, { toRevision, onProgress })).created, 1500);
    assert.match(String(await reads.at(-2)), /compacted/u);
  },
);

revertTest(
  "reverting keys works in a full store if the revert itself frees enough space",
  SMALL,
  async ({ client }) => {
    const { revision: toRevision } = await client.put("app/port", "80");
    const confirm = async () => (await client.put("padding", "x".repeat(700_000))).created;
    await client.txn({
      success: [op.put("app/port", "0"), op.put("app/junk", "x".repeat(400_000))],
    });
    await client.revert(APP, { toRevision, confirm });
    assert.deepEqual(await contentOf(client.namespace("app/")), ["port=80"]);
  },
);

revertTest(
  "in a full store, a revert of many batches puts keys only after its deletes have made room",
  SMALL,
  async ({ client }) => {
    const toRevision = await fill(client, "app/old/", 300, "old");
    await client.deleteRange(APP);
    await fill(client, "app/junk/", 300, "x".repeat(1000));
    const confirm = async () => (await client.put("padding", "x".repeat(700_000))).created;
    const { created, deleted } = await client.revert(APP, { toRevision, confirm });
    assert.deepEqual([created, deleted], [300, 300]);
  },
);

revertTest(
  "reverting keys: when a run is interrupted, it is reported as incomplete, and a second run finishes the work",
  {},
  async ({ client }) => {
    const toRevision = await fill(client, "app/", 1200, "old");
    await client.deleteRange(APP);
    const abort = new AbortController();
    const options = { toRevision, signal: abort.signal, onProgress: () => abort.abort() };
    await assert.rejects(client.revert(APP, options), {
      code: "canceled",
      outcome: "unknown",
      message: new RegExp(`to revision ${toRevision} is incomplete`, "u"),
    });
    assert.ok((await client.revert(APP, { toRevision })).created <= 1100);
    assert.equal((await client.list(APP)).count, 1200);
  },
);

revertTest(
  "a refused batch does not hide a later one whose outcome is unknown",
  { ...ONE_NODE, storeLimits: { ...DEFAULT_STORE_LIMITS, maxTxnOps: 50 } },
  async ({ client }, scene) => {
    // The first batch has too many operations. The second is still on its way at the timeout.
    await fill(client, "app/", 100, "old");
    const { revision: toRevision } = await client.put("app/large", Buffer.alloc(300_000));
    await client.deleteRange(APP);
    scene.streams.links.limit("n1", { down: { bytesPerMs: 100, delayUs: 1000 } });
    await assert.rejects(client.revert(APP, { toRevision, timeoutMs: 1000 }), {
      code: "timeout",
      outcome: "unknown",
    });
  },
);

test("reverting keys: when the cluster has been rebuilt since the preview, the previewed changes are not applied", async (scene) => {
  const { cluster, client } = await setUp(scene);
  await scene.until(client.put("app/a", "old"));
  await scene.until(client.delete("app/a"));
  const answer = Promise.withResolvers<boolean>();
  const refused = assert.rejects(
    client.revert(APP, { toRevision: 1, confirm: () => answer.promise }),
    { code: "historyChanged" },
  );
  await scene.runFor(500);
  cluster.rebuildEmpty();
  await scene.start(cluster);
  // Another call of the program is the one that learns of the change.
  await assert.rejects(scene.until(client.get("app/a")), { code: "historyChanged" });
  answer.resolve(true);
  await scene.until(refused);
  assert.deepEqual(await scene.until(contentOf(client)), []);
});

test("reverting keys to an earlier revision requires permission to read them, write them and use their leases", async (scene) => {
  const { endpoints } = await scene.cluster({ issuer: "ownCa" });
  const clientOf = (kind: "admin" | "user", name: string) => {
    scene.streams.setCertificate(
      kind,
      simCertificate({ kind, name, serial: "1", clusterId: "main" }),
    );
    return scene.program(kind, { endpoints }).client;
  };
  const [admin, ann] = [clientOf("admin", ""), clientOf("user", "ann")];
  const body = async (): Promise<void> => {
    await admin.auth.change([{ kind: "requireTls" }]);
    await admin.auth.change([
      { kind: "addRole", role: "app" },
      { kind: "grantPermission", role: "app", type: "read", keys: APP },
      { kind: "addUser", user: "ann", password: null },
      { kind: "grantRole", user: "ann", role: "app" },
    ]);
    await admin.auth.change([{ kind: "enableAuth" }]);
    const lease = await admin.grantLease(60_000);
    for (const key of ["secret", "app/leased"]) await admin.put(key, "", { lease });
    const { revision: toRevision } = await admin.put("app/plain", "");
    await admin.deleteRange(APP);
    const denied = { code: "permissionDenied", outcome: "notApplied" };
    await assert.rejects(ann.revert(ALL_KEYS, { toRevision, confirm: () => false }), denied);
    await assert.rejects(ann.revert(APP, { toRevision }), denied);
    await admin.auth.grantPermission("app", "readwrite", APP);
    const { created, failures } = await ann.revert(APP, { toRevision });
    assert.deepEqual([created, failures.map(({ reason }) => reason)], [1, ["leaseRefused"]]);
  };
  await scene.until(body(), 60_000);
});

revertTest(
  "reverting keys to a point in time keeps the changes made up to that time",
  {},
  async ({ client }, scene) => {
    for (const value of ["first", "second", "third"]) {
      await client.put("app/a", value);
      await new Promise<void>((wake) => scene.after(1000, wake));
    }
    const { value: first } = await client.history(APP, { order: "oldest" }).next();
    const after = (ms: number) => ({ to: new Date((first?.time ?? assert.fail()).getTime() + ms) });
    assert.equal((await client.revert(APP, after(1500))).toRevision, 2);
    assert.deepEqual(await contentOf(client), ["app/a=second"]);
    // Revision 0 would read as the current one.
    await assert.rejects(client.revert(APP, after(-1)), { message: /still empty/u });
    await client.compact(3);
    await assert.rejects(client.revert(APP, after(500)), { code: "compacted" });
  },
);

revertTest(
  "a request to revert keys is rejected if its options are ambiguous or its target revision is in the future",
  ONE_NODE,
  async ({ client }) => {
    await client.put("app/a", "1");
    for (const options of [
      [undefined, {}, { toRevision: 0 }, { revision: 1 }, { to: 1 }, { to: new Date(Number.NaN) }],
      [{ to: new Date(0) }, { dryRun: true }, { prefix: true }, { confirm: true }].map((more) => ({
        toRevision: 1,
        ...more,
      })),
    ].flat()) {
      await assert.rejects(client.revert("app/", options as RevertOptions), { code: "invalid" });
    }
    await assert.rejects(client.revert(APP, { toRevision: 2 }), { code: "futureRevision" });
  },
);
