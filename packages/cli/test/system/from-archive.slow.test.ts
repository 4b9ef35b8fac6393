import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import fs from "node:fs/promises";
import { createServer } from "node:http";
import { syncBuiltinESMExports } from "node:module";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import { encodeCommand } from "../../../node/src/kv/commands/command-codec.ts";
import { MemoryArchive } from "../../../node/test/archive/memory-archive.ts";
import { type Identity, Recording, timeAt } from "../../../node/test/archive/recording.ts";
import { writeClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { exitCodeOf } from "../../src/shell/exit-codes.ts";
import { LocalQuorate } from "./local-quorate.ts";

const DAYS = ["monday", "tuesday", "wednesday", "thursday"];

/** Each day is one revision and one segment. Returns the paths of the segments. */
function writeArchive(root: string, identity?: Identity): string[] {
  const recording = new Recording(() => false, identity);
  const store = recording.newStore();
  for (const [at, day] of DAYS.entries()) {
    const data = encodeCommand({ kind: "put", key: Buffer.from("day"), value: Buffer.from(day) });
    store.apply({ index: at + 1, term: 1, kind: "command", data });
  }
  const archive = new MemoryArchive().write(recording, new SeededRandom("unused"), {
    segmentEntries: 1,
  });
  for (const [name, bytes] of archive.objects) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), bytes);
  }
  return archive.names(/seg$/u).map((name) => join(root, name));
}

test("restore from an archive: when a segment is damaged, the error suggests a --to-rev that restores the last intact state", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const root = join(quorate.stateHome, "archive");
  const [, , , last = ""] = writeArchive(root);
  assert.match(await quorate.succeed("snapshot", "status", root), /revision 1 .* to revision 4 /u);

  // Unlike a file without permissions, this cannot be read by root either.
  rmSync(last);
  mkdirSync(last);
  const unreadable = await quorate.fail(8, "snapshot", "status", root);
  assert.ok(unreadable.stderr.includes(`${last}: it cannot be read`), unreadable.stderr);
  rmSync(last, { recursive: true });

  writeFileSync(last, "cut");
  const shape = ["-n", "1", "--base-port", String(quorate.basePort), "--from", root];
  for (const { stderr } of [
    await quorate.fail(8, "snapshot", "status", root),
    await quorate.fail(1, "up", ...shape),
  ]) {
    assert.ok(stderr.includes(`${last}: it was cut short`), stderr);
    assert.match(stderr, /--to \d{4}-[^]*--to-rev 3/u);
  }

  const { restored } = JSON.parse(
    await quorate.succeed("up", ...shape, "--to-rev", "3", "-o", "json"),
  );
  assert.ok(Number(restored.firstRevision) >= timeAt(4) * 1000);
  assert.equal((await quorate.succeed("get", "day")).trim(), "wednesday");
  assert.match(
    await quorate.succeed("init", "--from", root, "--to-rev", "3"),
    /nothing was changed/u,
  );
  const other = await quorate.fail(1, "init", "--from", root, "--to-rev", "2");
  assert.match(other.stderr, /already has data[^]*--to-rev 2 again/u);

  // The archiver has followed the restored cluster.
  const followed = join(quorate.stateHome, "followed");
  writeArchive(followed, { origin: restored.origin, replaces: ["first"] });
  const repeated = await quorate.fail(1, "init", "--from", followed);
  assert.match(repeated.stderr, /already runs the archive's newest lineage/u);
  const earlier = await quorate.fail(1, "init", "--from", followed, "--to-rev", "2");
  assert.match(earlier.stderr, /already has data/u);

  // As if the command had been killed before its node had founded the cluster.
  await quorate.succeed("down");
  const stateRoot = join(quorate.stateHome, "quorate");
  const { file } = LocalCluster.open(stateRoot, "demo") ?? assert.fail();
  rmSync(quorate.nodeDirectory("n1"), { recursive: true });
  const unfinished = { bootstrapped: false, restoreFrom: root, restorePoint: " --to-rev 3" };
  writeClusterFile(stateRoot, { ...file, ...unfinished });
  assert.match((await quorate.fail(9, "up")).stderr, /has not finished[^]*archive --to-rev 3/u);
});

test("snapshot status: a segment in a newer format asks for an upgrade, unless its checksum is wrong", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const root = join(quorate.stateHome, "archive");
  const [, , , last = ""] = writeArchive(root);
  const bytes = readFileSync(last);
  bytes.writeUInt32BE(99, 8);
  writeFileSync(last, bytes);
  const damaged = await quorate.fail(8, "snapshot", "status", root);
  assert.match(damaged.stderr, /^(?![^]*upgrade Quorate)[^]*--to-rev 3/u);

  const body = bytes.subarray(0, -32);
  writeFileSync(last, Buffer.concat([body, createHash("sha256").update(body).digest()]));
  const newer = await quorate.fail(8, "snapshot", "status", root);
  assert.match(newer.stdout, /too new/u);
  assert.match(newer.stderr, /^(?![^]*--to)[^]*upgrade Quorate/u);
});

test("a full backup in a newer format asks for an upgrade, unless its checksum is wrong", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const root = join(quorate.stateHome, "archive");
  writeArchive(root);
  const [full = assert.fail()] = globSync(join(root, "**/full/*"));
  writeFileSync(full, readFileSync(full).with(10, 1));
  const { stdout, stderr } = await quorate.fail(8, "snapshot", "status", root);
  assert.match(stdout, /damaged[^]*SHA-256/u);
  assert.doesNotMatch(stderr, /upgrade Quorate/u);
  assert.match((await quorate.fail(1, "up", "--from", full)).stderr, /another backup/u);

  const body = readFileSync(full).subarray(0, -32);
  writeFileSync(full, Buffer.concat([body, createHash("sha256").update(body).digest()]));
  const newer = await quorate.fail(8, "snapshot", "status", root);
  assert.match(newer.stderr, /format 257[^]*upgrade Quorate/u);
  assert.match((await quorate.fail(1, "up", "--from", full)).stderr, /upgrade Quorate/u);
});

/** Serves the folders in `root` as buckets, for reading. Returns the server's URL. */
async function serveBuckets(t: TestContext, root: string, refused: Set<string>): Promise<string> {
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://s3");
    const prefix = searchParams.get("prefix");
    const path = join(root, decodeURIComponent(pathname), prefix ?? "");
    if (prefix !== null) {
      const entries = (existsSync(path) ? readdirSync(path, { withFileTypes: true }) : []).map(
        (entry) =>
          entry.isDirectory()
            ? `<CommonPrefixes><Prefix>${prefix}${entry.name}/</Prefix></CommonPrefixes>`
            : `<Contents><Key>${prefix}${entry.name}</Key><Size>${readFileSync(join(path, entry.name)).length}</Size></Contents>`,
      );
      response.end(
        `<ListBucketResult><IsTruncated>false</IsTruncated>${entries.join("")}</ListBucketResult>`,
      );
    } else if (refused.has(path)) {
      response.writeHead(403).end("<Error><Code>AccessDenied</Code></Error>");
    } else if (existsSync(path)) {
      const bytes = readFileSync(path);
      const range = { "content-range": `bytes 0-${bytes.length - 1}/${bytes.length}` };
      response.writeHead(request.headers.range === undefined ? 200 : 206, range).end(bytes);
    } else response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("restore from a bucket that archiver.env names: a refused read is not damage", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const refused = new Set(writeArchive(join(quorate.stateHome, "bucket/kv")).slice(-1));
  const file = join(quorate.stateHome, "archiver.env");
  const lines = [
    "ARCHIVE_TARGET=s3://bucket/kv # production",
    `AWS_ENDPOINT_URL=${await serveBuckets(t, quorate.stateHome, refused)}`,
    "AWS_ACCESS_KEY_ID=id",
    "AWS_SECRET_ACCESS_KEY=secret",
  ];
  writeFileSync(file, lines.join("\r\n"));
  const up = ["up", "-n", "1", "--base-port", String(quorate.basePort), "--from", file];
  for (const command of [["snapshot", "status", file], up]) {
    const { stdout, stderr } = await quorate.fail(exitCodeOf("denied"), ...command);
    assert.match(stderr, /\.seg cannot be read[^]*AccessDenied/u);
    assert.doesNotMatch(stdout + stderr, /damaged|--to/u);
  }
  await quorate.succeed(...up, "--to-rev", "3");
  assert.equal((await quorate.succeed("get", "day")).trim(), "wednesday");
  refused.clear();
  assert.match(await quorate.succeed("snapshot", "status", file), /intact/u);

  const commented = await quorate.fail(2, "archive", "s3://bucket/kv # production");
  assert.match(commented.stderr, /has a comment/u);
});

test("restore from an archive: a file without read permission is not damage", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const root = join(quorate.stateHome, "archive");
  const last = writeArchive(root).at(-1);
  // A mode would not keep root out.
  const { readFile } = fs;
  const refusal = Object.assign(new Error("EACCES"), { code: "EACCES", syscall: "open" });
  const { mock } = t.mock.method(fs, "readFile", (...args: Parameters<typeof readFile>) =>
    args[0] === last ? Promise.reject(refusal) : readFile(...args),
  );
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  const { stdout, stderr } = await quorate.fail(exitCodeOf("denied"), "snapshot", "status", root);
  assert.match(stderr, /\.seg cannot be read[^]*EACCES/u);
  assert.doesNotMatch(stdout + stderr, /damaged|--to/u);
});
