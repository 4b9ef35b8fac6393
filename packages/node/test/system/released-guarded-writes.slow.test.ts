import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { QuorateClient } from "@quorate/client/lib";
import { expandGuardedWrite } from "@quorate/wire";
import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { QUORATED } from "@quorate/testkit/quorated";
import { testWithRelease } from "@quorate/testkit/released-programs";
import { bytes, RawClient } from "../server/raw-client.ts";

async function upgrade(cluster: Daemons, node: Daemon): Promise<void> {
  await node.terminate("SIGTERM");
  node.launch({ program: QUORATED });
  await cluster.waitForConvergence();
}

testWithRelease(
  "1d50e1c7",
  "conditional writes are forwarded between an old and a new member",
  async (t, released) => {
    const cluster = await Daemons.start(t, { size: 2, program: released.quorated });
    await upgrade(cluster, cluster.node("n1"));
    const write = { flags: 0, operand: 0, lease: null, key: bytes("k"), value: bytes("v") };
    const transaction = expandGuardedWrite(write) ?? assert.fail();
    let requestId = 1;
    for (const leader of cluster.nodes) {
      const client = await RawClient.connect(cluster.otherThan(leader).address);
      t.after(() => client.close());
      client.send({ type: "EnableForwarding" });
      const isWritten = async (): Promise<boolean> => {
        client.connection.sendShared({
          type: "Txn",
          requestId: ++requestId,
          session: null,
          transaction,
        });
        const reply = await client.until(() =>
          client.replies.find((one) => one.requestId === requestId),
        );
        return reply.type === "TxnReply";
      };
      // The follower encodes the first before it has the leader's hello, and the second after.
      await until(`two writes in a row that reach ${leader.id}`, async () => {
        await cluster.client.moveLeader(leader.id).catch(() => null);
        return (
          (await cluster.waitForLeader()) === leader && (await isWritten()) && (await isWritten())
        );
      });
    }
    assert.equal(
      new Set((await cluster.waitForConvergence()).map(({ stateHash }) => stateHash)).size,
      1,
    );
  },
);

testWithRelease(
  "1d50e1c7",
  "its archiver and its command keep working on a log with guarded writes",
  async (t, released) => {
    const cluster = await Daemons.start(t);
    const { endpoints, directory } = cluster;
    await using client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_MS });
    await until(
      "format 11",
      async () => ((await cluster.currentLeaderStatus())?.format ?? 0) >= 11,
    );
    const command = [released.quorate, "--endpoints", endpoints.join(), "--timeout", "1m"];
    const [port] = await freePorts(1);
    const archive = ["archive", join(directory, "archive"), "--http-listen", String(port)];
    const archiver = spawn(process.execPath, [...command, ...archive], { stdio: "ignore" });
    const exited = once(archiver, "close");
    try {
      // The first may be in the full backup, but the second is in a segment.
      for (const key of ["a", "b"]) {
        const { revision } = await client.putIfAbsent(key, "guarded");
        await until(`revision ${revision} in the archive`, async () => {
          const metrics = await fetch(`http://127.0.0.1:${port}/metrics`).then(
            (reply) => reply.text(),
            () => "",
          );
          return metrics.includes(`\nquorate_archive_revision ${revision}\n`);
        });
      }
    } finally {
      archiver.kill("SIGTERM");
      await exited;
    }
    const { stdout } = await promisify(execFile)(process.execPath, [...command, "history", "b"]);
    assert.match(stdout, /guarded/u);
  },
);
