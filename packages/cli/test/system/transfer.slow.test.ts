import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createReadStream, createWriteStream, existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { test } from "node:test";

import { ALL_KEYS, QuorateClient } from "@quorate/client/lib";

import { realTimeMs } from "@quorate/testkit/real-time";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
/** More than the buffers between two processes can hold. */
const KEYS = IS_LONG ? 1_000_000 : 6000;
/** A program of Node takes some 60 MiB before it does anything; the keys alone have some 200. */
const PEAK_MAX_MIB = 220;
const PROBE = new URL("usage-probe.mjs", import.meta.url).href;

/** A command's resource usage, as reported by the probe. */
interface Usage {
  readonly peakMebibytes: number;
  readonly cpuSeconds: number;
}

interface Pair {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Plain text, text that JSON or an editor may corrupt, and binary data. */
const VALUES: readonly Buffer[] = [
  Buffer.from("plain ".repeat(35)),
  Buffer.from('\u{FEFF}"quoted"\r\n\\ \0 \u2028 \u{1F600} \xfc'.repeat(6)),
  Buffer.from(Uint8Array.from({ length: 256 }, (_, byte) => byte)),
  Buffer.alloc(0),
];

function pairOf(number: number): Pair {
  const name = Buffer.from(String(number).padStart(7, "0"));
  const key = number % 3 === 0 ? Buffer.concat([name, Buffer.of(0xff, number % 256)]) : name;
  return { key, value: VALUES[number % VALUES.length] ?? Buffer.alloc(0) };
}

/** A file as somebody saves it on another system: with a byte-order mark, CR LF, and no last line end. */
function* linesOfFile(): Generator<string> {
  const field = (bytes: Buffer) =>
    isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString("base64") };
  yield "\u{FEFF}";
  for (let number = 0; number < KEYS; number++) {
    const { key, value } = pairOf(number);
    const line = JSON.stringify({ key: field(key), value: field(value) });
    yield number === 0 ? line : `\r\n${line}`;
  }
}

/** A digest of keys and values, and how many there are. */
class Digest {
  count = 0;
  readonly #hash = createHash("sha256");

  add({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): void {
    this.#hash.update(`${key.length},${value.length}:`).update(key).update(value);
    this.count += 1;
  }

  end(): string {
    return `${this.count} keys, ${this.#hash.digest("hex")}`;
  }
}

function expectedDigest(): string {
  const digest = new Digest();
  for (let number = 0; number < KEYS; number++) digest.add(pairOf(number));
  return digest.end();
}

/** Digest of the store. @throws where a key was put more than once. */
async function digestOf(client: QuorateClient): Promise<string> {
  const digest = new Digest();
  for await (const record of client.range(ALL_KEYS)) {
    assert.equal(record.version, 1, `${record.keyText()} was put ${record.version} times`);
    digest.add(record);
  }
  return digest.end();
}

async function hashOfFile(path: string, start = 0): Promise<string> {
  const hash = createHash("sha256");
  await pipeline(createReadStream(path, { start }), hash);
  return hash.digest("hex");
}

/** Hands a part of a file to a command, which may end before it has read it. */
async function feed(child: ChildProcess, file: string, from: number, to: number): Promise<void> {
  assert.ok(child.stdin !== null);
  const part = createReadStream(file, { start: from, end: to - 1 });
  part.pipe(child.stdin, { end: false });
  await Promise.race([once(part, "end"), once(child, "exit")]);
}

async function endOf(child: ChildProcess): Promise<readonly [code: number | null, errors: string]> {
  assert.ok(child.stderr !== null);
  const [errors, [code]] = await Promise.all([
    text(child.stderr),
    once(child, "exit") as Promise<[number | null]>,
  ]);
  return [code, errors];
}

test(`export and import of ${KEYS} keys can both be interrupted and resumed`, async (context) => {
  const quorate = await LocalQuorate.prepare(context, 4);
  await quorate.up();
  const endpoints = [0, 1, 2].map((node) => `127.0.0.1:${quorate.basePort + node}`);
  const client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_MS });
  context.after(() => client.close());
  const inFolder = (name: string): string => join(quorate.stateHome, name);
  const [source, whole, copy] = [inFolder("source"), inFolder("whole"), inFolder("copy")];
  await pipeline(Readable.from(linesOfFile()), createWriteStream(source));
  const sourceBytes = statSync(source).size;
  const expected = expectedDigest();

  /** Runs a command in a process of its own; returns how much memory it has had, in MiB. */
  const measured = async (...words: readonly string[]): Promise<number> => {
    const usageFile = inFolder("usage");
    const began = realTimeMs();
    const child = quorate.spawn(words, {
      NODE_OPTIONS: `--import=${PROBE}`,
      QUORATE_USAGE_FILE: usageFile,
    });
    const [code, errors] = await endOf(child);
    assert.equal(code, 0, errors);
    const { peakMebibytes, cpuSeconds } = JSON.parse(readFileSync(usageFile, "utf8")) as Usage;
    const seconds = ((realTimeMs() - began) / 1000).toFixed(1);
    const figures = `${seconds} s, ${cpuSeconds.toFixed(1)} s of processor time, ${peakMebibytes} MiB`;
    context.diagnostic(`${words[0]} of ${KEYS} keys: ${figures}`);
    return peakMebibytes;
  };
  /** Opens a watch, and resolves with a function that waits for the store's next change. */
  const watchStore = async (): Promise<() => Promise<void>> => {
    const watch = client.watch(ALL_KEYS);
    await watch.opened;
    return async () => {
      await watch.next();
      await watch.return();
    };
  };

  await context.test("import can be resumed after Ctrl-C, and survives a leader kill", async () => {
    const firstChange = await watchStore();
    const first = quorate.spawn(["import", "-"]);
    first.stdin?.on("error", () => undefined);
    const ended = endOf(first);
    await feed(first, source, 0, sourceBytes);
    first.stdin?.end();
    await firstChange();
    first.kill("SIGINT");
    const [code, errors] = await ended;
    assert.equal(code, 130, errors);
    const line = /import - --from-line (?<line>\d+)$/mu.exec(errors)?.groups?.["line"];
    assert.ok(line !== undefined, errors);

    const nextChange = await watchStore();
    const second = quorate.spawn(["import", "-", "--from-line", line]);
    const done = endOf(second);
    await feed(second, source, 0, sourceBytes);
    second.stdin?.end();
    await nextChange();
    // Stopped, it cannot finish before the leader is gone.
    second.kill("SIGSTOP");
    await quorate.succeed("kill", "leader").finally(() => second.kill("SIGCONT"));
    assert.deepEqual(await done, [0, ""]);
    assert.equal(await digestOf(client), expected);
  });

  await context.test("export --resume completes a file after Ctrl-C or truncation", async () => {
    const peak = await measured("export", whole);
    assert.ok(peak < PEAK_MAX_MIB, `it had ${peak} MiB`);
    const child = quorate.spawn(["export"]);
    const ended = endOf(child);
    assert.ok(child.stdout !== null);
    // It waits for its reader, with most of the keys yet to come.
    await once(child.stdout, "readable");
    child.kill("SIGINT");
    await pipeline(child.stdout, createWriteStream(copy));
    const [code, errors] = await ended;
    assert.equal(code, 130, errors);
    assert.ok(statSync(copy).size < statSync(whole).size);
    await quorate.fail(2, "import", copy);
    await quorate.succeed("export", copy, "--resume");
    assert.equal(await hashOfFile(copy), await hashOfFile(whole));

    const cut = inFolder("cut");
    const end = Math.floor(statSync(whole).size * 0.7);
    await pipeline(createReadStream(whole, { end }), createWriteStream(`${cut}.part`));
    await quorate.succeed("export", cut, "--resume");
    assert.equal(await hashOfFile(cut), await hashOfFile(whole));
    assert.match(
      await quorate.succeed("export", cut, "--resume"),
      /cut is already complete: \d+ keys/u,
    );
  });

  await context.test("export completes although the leader is killed midway", async () => {
    await quorate.succeed("start");
    const child = quorate.spawn(["export"]);
    const ended = endOf(child);
    assert.ok(child.stdout !== null);
    await once(child.stdout, "readable");
    await quorate.succeed("kill", "leader");
    await pipeline(child.stdout, createWriteStream(copy));
    assert.deepEqual(await ended, [0, ""]);
    assert.equal(await hashOfFile(copy), await hashOfFile(whole));
  });

  await context.test(
    "export --resume fails with a clear error if the export's revision was compacted",
    async () => {
      const late = inFolder("late");
      await pipeline(createReadStream(whole, { end: 100_000 }), createWriteStream(`${late}.part`));
      await client.put("last", "");
      const { revision } = await client.delete("last");
      await client.compact(revision);
      const { stderr } = await quorate.fail(1, "export", late, "--resume");
      assert.match(stderr, /revision \d+ was compacted during the export/u);
      // The port of a node that is yet to come.
      const nobody = `127.0.0.1:${quorate.basePort + 3}`;
      await quorate.fail(4, "export", late, "--endpoints", nobody, "--timeout", "200ms");
      assert.ok(!existsSync(`${late}.part`), "an export that has nothing is left behind");
    },
  );

  await context.test(
    "importing an export into another cluster copies the data exactly, and importing it again writes nothing",
    async () => {
      const port = String(quorate.basePort + 3);
      await quorate.succeed("up", "--name", "other", "-n", "1", "--base-port", port);
      const peak = await measured("import", whole, "--name", "other");
      assert.ok(peak < PEAK_MAX_MIB, `it had ${peak} MiB`);
      const again = await quorate.succeed("import", whole, "--name", "other");
      assert.equal(again, `imported 0 keys; ${KEYS} already existed\n`);
      await quorate.succeed("export", copy, "--name", "other");
      const other = new QuorateClient({ endpoints: [`127.0.0.1:${port}`] });
      context.after(() => other.close());
      assert.equal(await digestOf(other), expected);
      // The first line has the revision.
      const headBytes = (path: string) => readFileSync(path).indexOf("\n") + 1;
      assert.equal(
        await hashOfFile(copy, headBytes(copy)),
        await hashOfFile(whole, headBytes(whole)),
      );
    },
  );
});
