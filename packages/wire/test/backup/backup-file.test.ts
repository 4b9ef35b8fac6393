import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { gzipSync } from "node:zlib";
import { test } from "node:test";
import type { BackupHeader, BackupSummary } from "../../src/backup/index.ts";
import {
  BackupDecoder,
  BackupEncoder,
  BackupError,
  BackupPadder,
  readBackupFile,
  writeBackupFile,
} from "../../src/backup/index.ts";
import { openBackup } from "../../src/founding/index.ts";

const header: BackupHeader = {
  clusterId: "prod",
  origin: "o2",
  replaces: ["o1"],
  node: "n2",
  index: 12,
  term: 3,
  revision: 2 ** 51,
  timeMs: 1_798_000_000_000,
  stateHash: "0123456789abcdef",
  keys: 7,
  leases: 1,
  users: 2,
  hasApplication: false,
  contentVersion: 6,
  isStale: false,
};
const content = Buffer.from(Array.from({ length: 200 }, (_, at) => at));

function encode(described: BackupHeader = header): Buffer {
  const encoder = new BackupEncoder(described);
  encoder.add(content);
  return Buffer.concat([encoder.start, content, encoder.finish().trailer]);
}

function decode(bytes: Buffer, step = 1000): { summary: BackupSummary; content: Buffer } {
  const chunks: Buffer[] = [];
  const decoder = new BackupDecoder((chunk) => chunks.push(Buffer.from(chunk)));
  for (let at = 0; at < bytes.length; at += step) decoder.write(bytes.subarray(at, at + step));
  return { summary: decoder.finish(), content: Buffer.concat(chunks) };
}

function folderOf(t: TestContext): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "quorate-backup-"));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  return folder;
}

test("a backup decodes to the same content for every chunk size", () => {
  const bytes = encode();
  const id = bytes.subarray(-32).toString("hex");
  const summary = { id, header, contentBytes: 200, sizeBytes: bytes.length };
  for (let step = 1; step <= bytes.length; step++) {
    assert.deepEqual(decode(bytes, step), { summary, content });
  }
});

test("a backup that is truncated, has extra bytes or has any bit flipped is refused", () => {
  const bytes = encode();
  for (let at = 0; at < bytes.length; at++) {
    assert.throws(() => decode(bytes.subarray(0, at)), { code: "incomplete" });
    for (let bit = 0; bit < 8; bit++) {
      const flipped = Buffer.from(bytes);
      flipped.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at);
      assert.throws(() => decode(flipped), BackupError);
    }
  }
  assert.throws(() => decode(Buffer.concat([bytes, Buffer.alloc(1)])), BackupError);
  assert.throws(() => decode(Buffer.concat([bytes, bytes])), { code: "damaged" });
});

function padded(bytes: Buffer, step: number): Buffer {
  const padder = new BackupPadder();
  const parts: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += step) {
    parts.push(padder.pass(bytes.subarray(at, at + step)));
  }
  return Buffer.concat([...parts, padder.finish()]);
}

test("a backup padded to the size that etcdctl requires still decodes to the same content", () => {
  for (let length = 0; length <= 1100; length++) {
    // It ends in zeros, as the padding does.
    const stored = Buffer.alloc(length).fill(7, 0, length >> 1);
    const encoder = new BackupEncoder(header);
    encoder.add(stored);
    const plain = Buffer.concat([encoder.start, stored, encoder.finish().trailer]);
    const bytes = padded(plain, 30 + length);
    assert.equal(bytes.length % 512, 32);
    assert.deepEqual(decode(bytes, 1300 - length).content, stored);
    assert.deepEqual(decode(plain, 1300 - length).content, stored);
  }
});

test("a padded backup with a changed byte is refused", () => {
  const bytes = padded(encode(), 100);
  assert.ok(bytes.length > encode().length);
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes);
    changed.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    assert.throws(() => decode(changed), BackupError);
  }
});

test("the backup decoder detects non-backup files, and ignores unknown header fields", () => {
  assert.throws(() => decode(Buffer.from('{"key":"a"}')), { code: "foreign" });
  assert.throws(() => decode(gzipSync(encode())), /gzip: decompress it/u);
  const ofEtcd = Buffer.concat([Buffer.alloc(16), Buffer.from("edda0ced", "hex")]);
  assert.throws(() => decode(ofEtcd), /a snapshot of etcd/u);
  const extended = { ...header, note: "later" };
  assert.deepEqual(decode(encode(extended)).summary.header, header);
});

test("a backup with an unknown version is newer if its checksum holds, is otherwise damaged, and yields no content", () => {
  const changed = encode();
  changed.writeUInt32BE(2, 8);
  const body = Buffer.concat([changed.subarray(0, 12), Buffer.alloc(2000, "another layout")]);
  const newer = Buffer.concat([body, createHash("sha256").update(body).digest()]);
  for (const step of [1, 15, 16, 17, 600, 5000]) {
    assert.throws(() => decode(newer, step), { code: "unsupportedVersion", message: /format 2/u });
    for (const bytes of [changed, newer.subarray(0, -1), newer.subarray(0, 16)]) {
      assert.throws(() => decode(bytes, step), { code: "damaged" });
    }
  }
  new BackupDecoder(() => assert.fail("it yielded content")).write(newer);
});

test("a saved backup file has mode 0600 and can be read back", async (t) => {
  const path = join(folderOf(t), "a.snap");
  const summary = await writeBackupFile(path, { header, content: [content] });
  assert.deepEqual(await readBackupFile(path), summary);
  assert.deepEqual(fs.readFileSync(path), encode());
  assert.equal(fs.statSync(path).mode & 0o777, 0o600);
});

test("a failed backup save keeps the older backup and leaves no temporary file", async (t) => {
  const folder = folderOf(t);
  const path = join(folder, "a.snap");
  const older = await writeBackupFile(path, { header, content: [content] });
  function* cut(): Generator<Uint8Array> {
    yield content.subarray(0, 10);
    throw new Error("the node is gone");
  }
  await assert.rejects(writeBackupFile(path, { header, content: cut() }), /the node is gone/u);
  assert.deepEqual(fs.readdirSync(folder), ["a.snap"]);
  assert.deepEqual(await readBackupFile(path), older);
});

test("saving a backup follows a symlink, and refuses a folder as its target", async (t) => {
  const folder = folderOf(t);
  const [real, link] = [join(folder, "real"), join(folder, "link")];
  fs.writeFileSync(real, "");
  fs.symlinkSync(real, link);
  const summary = await writeBackupFile(link, { header, content: [content] });
  assert.deepEqual(await readBackupFile(real), summary);
  await assert.rejects(writeBackupFile(folder, { header, content: [] }), { code: "file" });
  await assert.rejects(readBackupFile(join(folder, "none")), {
    code: "file",
    message: "no such file or directory",
  });
});

test("a file that is truncated during a restore is reported as incomplete", async (t) => {
  const path = join(folderOf(t), "a.snap");
  fs.writeFileSync(path, encode());
  const backup = await openBackup(path);
  t.after(() => backup.close());
  fs.truncateSync(path, 10);
  await assert.rejects(backup.read(10, 10), { code: "incomplete" });
});
