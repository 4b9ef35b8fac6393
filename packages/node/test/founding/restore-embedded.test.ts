import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { Application, NodeOptions } from "../../src/embedding/index.ts";
import { startCluster, startNode } from "../../src/embedding/index.ts";
import { simBackup } from "../../../sim/src/founding/sim-backup.ts";
import { mockBuiltin, systemError } from "../storage/system-faults.ts";

const LONG_TIMEOUT = { timeoutMs: GENEROUS_MS };

/** Appends each command to a text, and replies with all of it. */
class Journal implements Application {
  text = "";

  apply(command: Uint8Array): Uint8Array {
    this.text += Buffer.from(command).toString();
    return this.save();
  }

  save(): Uint8Array {
    return Buffer.from(this.text);
  }

  load(state: Uint8Array): void {
    this.text = Buffer.from(state).toString();
  }
}

async function soleMember(folder: string): Promise<NodeOptions> {
  const [port] = await freePorts(1);
  return { id: "a", members: { a: `127.0.0.1:${port}` }, dataDirectory: join(folder, "a") };
}

const HAS_DATA = /restoreFrom: .* already holds data, so remove this option/u;

test("restoreFrom: restores keys, leases and application state, but not key history or sessions", async (t) => {
  const restoreFrom = join(temporaryFolder(t), "backup.snap");
  const indexes = new Set<number>();
  const application = (): Journal => {
    const journal = new Journal();
    const apply = journal.apply.bind(journal);
    journal.apply = (command, context?: { index: number }): Uint8Array => {
      indexes.add(context?.index ?? 0);
      return apply(command);
    };
    return journal;
  };
  await using old = await startCluster({ size: 1, application });
  await old.client.apply("saved", LONG_TIMEOUT);
  const lease = await old.client.grantLease(600_000, LONG_TIMEOUT);
  await old.client.put("leased", "1", { lease, ...LONG_TIMEOUT });
  await old.client.put("gone", "1", LONG_TIMEOUT);
  await old.client.delete("gone", LONG_TIMEOUT);
  await old.client.put("kept", "1", LONG_TIMEOUT);
  await old.client.put("kept", "2", LONG_TIMEOUT);
  const before = await old.client.list({ prefix: "" }, LONG_TIMEOUT);
  const { header } = await old.client.saveBackup(restoreFrom, LONG_TIMEOUT);

  await using restored = await startCluster({ application, restoreFrom });
  const { client, nodes } = restored;
  const { revision, sessions, compactRevision } = nodes[0]?.status() ?? assert.fail();
  assert.ok(revision >= header.timeMs * 1000);
  assert.deepEqual({ sessions, compactRevision }, { sessions: 0, compactRevision: revision });
  assert.deepEqual((await client.list({ prefix: "" }, LONG_TIMEOUT)).kvs, before.kvs);
  await assert.rejects(client.list("kept", { revision: header.revision, ...LONG_TIMEOUT }), {
    code: "compacted",
  });
  assert.equal(Buffer.from(await client.apply("+", LONG_TIMEOUT)).toString(), "saved+");
  // An id that is taken from the index stays unique.
  assert.deepEqual(
    [...indexes].map((index) => index > header.index),
    [false, true],
  );
  await client.revokeLease(lease.id, LONG_TIMEOUT);
  assert.equal((await client.get("leased", LONG_TIMEOUT)).found, null);
});

test("restoreFrom: when the backup needs an application or a cluster key that the node lacks, the node fails to start", async (t) => {
  const folder = temporaryFolder(t);
  const restoreFrom = join(folder, "backup.snap");
  await using old = await startCluster({ size: 1, secure: true, application: () => new Journal() });
  await old.client.apply("saved", LONG_TIMEOUT);
  await old.client.saveBackup(restoreFrom, LONG_TIMEOUT);
  const options = { ...(await soleMember(folder)), restoreFrom };
  const settings = { "cluster-key": old.credentials };
  const fussy = new Journal();
  fussy.load = (state) => assert.equal(state.length, 0, "unknown format");
  await assert.rejects(startNode(options), /requires TLS/u);
  await assert.rejects(startNode({ ...options, settings }), /embed that application/u);
  await assert.rejects(startNode({ ...options, settings, application: fussy }), /load\(\) threw/u);
  // The failed restore has left a file, so not even `bootstrap` founds an empty cluster there.
  const { restoreFrom: _path, ...plain } = options;
  await assert.rejects(startNode({ ...plain, bootstrap: true }), { code: "notEmpty" });

  const application = new Journal();
  await using node = await startNode({ ...options, settings, application });
  assert.equal(application.text, "saved");
  // The backup's state requires it, although the setting `secure` is missing.
  assert.equal(node.status().security?.isAuthEnabled, true);
});

test("restoreFrom: is refused once the restore has finished, but finishes one that was interrupted", async (t) => {
  const folder = temporaryFolder(t);
  const [monday = "", tuesday = ""] = ["monday", "tuesday"].map((day) => {
    fs.writeFileSync(join(folder, day), simBackup({ day }).bytes);
    return join(folder, day);
  });
  const options = await soleMember(folder);
  await assert.rejects(startNode({ ...options, restoreFrom: folder }), /not a regular file/u);
  await assert.rejects(
    startNode({ ...options, restoreFrom: monday, join: true }),
    /together with restoreFrom/u,
  );
  assert.ok(!fs.existsSync(options.dataDirectory));
  await using first = await startNode({ ...options, restoreFrom: monday });
  await first.client.put("later", "1", LONG_TIMEOUT);
  await first.stop();

  for (const restoreFrom of [monday, tuesday, join(folder, "deleted")]) {
    await assert.rejects(startNode({ ...options, restoreFrom }), HAS_DATA);
  }
  // As after a crash between the creation of raft.db and the move of the first state.
  const staged = join(options.dataDirectory, "restoring");
  fs.mkdirSync(staged);
  fs.renameSync(
    join(options.dataDirectory, "snapshots/40-3.snap"),
    join(staged, "a1.b2.40-3.snap"),
  );
  await using second = await startNode({ ...options, restoreFrom: monday });
  assert.notEqual((await second.client.get("later", LONG_TIMEOUT)).found, null);
  assert.ok(!fs.existsSync(staged));
  await second.stop();
  await assert.rejects(startNode({ ...options, restoreFrom: monday }), HAS_DATA);
});

test("restoreFrom: a start that fails after the data is in place can be repeated, with the same backup only", async (t) => {
  const folder = temporaryFolder(t);
  const [restoreFrom, other] = [join(folder, "monday"), join(folder, "tuesday")];
  fs.writeFileSync(restoreFrom, simBackup({ day: "monday" }).bytes);
  fs.writeFileSync(other, simBackup({ day: "tuesday" }).bytes);
  const options = { ...(await soleMember(folder)), restoreFrom };
  const { rmSync } = fs;
  let isBroken = true;
  mockBuiltin(t, fs, "rmSync", (path, how) => {
    const hasData = fs.existsSync(join(options.dataDirectory, "raft.db"));
    if (isBroken && hasData && String(path).endsWith("waiting.db")) throw systemError("EIO");
    rmSync(path, how);
  });
  await assert.rejects(startNode(options), /waiting\.db/u);
  isBroken = false;
  await assert.rejects(startNode({ ...options, restoreFrom: other }), /not from this backup/u);
  await using node = await startNode(options);
  assert.equal((await node.client.get("day", LONG_TIMEOUT)).found?.text(), "monday");
  await node.stop();
  await assert.rejects(startNode(options), HAS_DATA);
});

test("restoreFrom: a backup must fit in the memory limit, but may be above the quota", async (t) => {
  const folder = temporaryFolder(t);
  const value = "x".repeat(1024 * 1024);
  const keys = Object.fromEntries(Array.from({ length: 9 }, (_, at) => [`k${at}`, value]));
  const options = { ...(await soleMember(folder)), restoreFrom: join(folder, "backup.snap") };
  fs.writeFileSync(options.restoreFrom, simBackup(keys).bytes);
  let limitMib = 230;
  t.mock.method(process, "constrainedMemory", () => limitMib * 1024 * 1024);
  await assert.rejects(
    startNode(options),
    /needs at least 2\d\d MiB .* limit is 230 MiB: restart it with a higher limit/u,
  );
  // The quota under this limit is 8 MiB.
  limitMib = 300;
  await using node = await startNode(options);
  assert.equal((await node.client.get("k8", LONG_TIMEOUT)).found?.value.length, value.length);
  assert.equal((await node.client.delete("k0", LONG_TIMEOUT)).deleted, true);
});
