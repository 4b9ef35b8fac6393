import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readdirSync, utimesSync } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";

import { QuorateClient, readEntries } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { clusterSource } from "../../src/archive/writer/cluster-source.ts";
import { LocalQuorate } from "./local-quorate.ts";

const LONG_TIMEOUT = ["--timeout", "60s"];

test("quorate archive: on a secure cluster, a user with the 'backup' role can archive the log while a quorum is up", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 2);
  const inHome = (name: string): string => join(quorate.stateHome, name);
  await quorate.up("-n", "2", "--secure");
  for (const role of ["backup", "monitor"]) {
    await quorate.succeed(
      ...LONG_TIMEOUT,
      "user",
      "add",
      role,
      "--role",
      role,
      "--out",
      inHome(role),
    );
  }
  const archive = [...LONG_TIMEOUT, "archive", inHome("archive"), "--credentials"];
  assert.equal((await quorate.runApart([...archive, inHome("monitor")])).code, 10);
  const inMonths = await quorate.runApart([...archive, inHome("backup"), "--retention", "6M"]);
  assert.match(inMonths.stderr, /minutes or months/u);

  const misspelt = quorate.spawn([...archive, inHome("backup")], { ARCHIVE_RETENTON: "90d" });
  t.after(() => misspelt.kill("SIGKILL"));
  const refusal = text(misspelt.stderr as Readable);
  assert.deepEqual(await once(misspelt, "close"), [2, null]);
  assert.match(await refusal, /if it belongs to another program, give --retention/u);
  // With a retention it gets as far as the missing role.
  const beside = quorate.spawn([...archive, inHome("monitor"), "--retention", "30d"], {
    RETENTION_DAYS: "14",
  });
  t.after(() => beside.kill("SIGKILL"));
  assert.deepEqual(await once(beside, "close"), [10, null]);

  // As an archiver in another container left it, long ago.
  const abandoned = inHome("tmp/quorate-archive-scratch-0123456789abcdef-1-abcdef");
  mkdirSync(abandoned, { recursive: true });
  utimesSync(abandoned, 0, 0);
  const [port] = await freePorts(1);
  const archiver = quorate.spawn([...archive, inHome("backup"), "--http-listen", String(port)], {
    TMPDIR: inHome("tmp"),
    RETENTION: "",
  });
  t.after(() => archiver.kill("SIGKILL"));
  const exited = once(archiver, "close");
  let output = "";
  for (const stream of [archiver.stdout, archiver.stderr]) {
    stream?.on("data", (chunk) => (output += String(chunk)));
  }
  await quorate.succeed(...LONG_TIMEOUT, "put", "a", "1");
  await until("the write to be archived", async () => {
    const response = await fetch(`http://127.0.0.1:${port}/metrics`).catch(() => null);
    return /^quorate_archive_revision [1-9]/mu.test((await response?.text()) ?? "");
  });

  // Whichever node it is given, the time of an idle cluster comes from the leader.
  for (const offset of [0, 1]) {
    const endpoints = [`127.0.0.1:${quorate.basePort + offset}`];
    await using reader = new QuorateClient({ endpoints, credentials: inHome("backup") });
    const source = clusterSource(reader, 60_000);
    const isLed = async (): Promise<boolean> =>
      (await source.read(null, t.signal)).summary?.isLeader === true;
    await until("two replies in a row from the leader", async () => (await isLed()) && isLed());
  }

  await quorate.succeed("kill", "n2");
  const endpoint = `127.0.0.1:${quorate.basePort}`;
  await using client = new QuorateClient({ endpoints: [endpoint], credentials: inHome("backup") });
  await assert.rejects(readEntries(client, null, { endpoint }));

  archiver.kill("SIGTERM");
  assert.deepEqual(await exited, [0, null]);
  assert.match(output, /the retention is 7 days/u);
  assert.doesNotMatch(output, /Ctrl-C/u);
  const left = readdirSync(inHome("tmp")).filter((name) => name.startsWith("quorate-archive"));
  assert.deepEqual(left, []);
});
