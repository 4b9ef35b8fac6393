/* Files that people pass to the command. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { crc32, gunzipSync } from "node:zlib";
import { SeededRandom } from "@quorate/wire/random";
import { BackupDecoder, BackupError, BackupPadder } from "@quorate/wire/backup";
import { EncodingError } from "@quorate/wire/text";
import { RecordedEpisodes } from "../../../packages/cli/src/playback/recorded-episodes.ts";
import { readRecording } from "../../../packages/cli/src/recording/recording-file.ts";
import { CommandError } from "../../../packages/cli/src/shell/errors.ts";
import { openSource } from "../../../packages/cli/src/transfer/import-source.ts";
import {
  formatEndLine,
  formatHeaderLine,
  formatKeyLine,
} from "../../../packages/cli/src/transfer/record-line.ts";
import { simBackup } from "../../../packages/sim/src/founding/sim-backup.ts";
import * as format from "../../../packages/wire/src/backup/backup-format.ts";
import { JSON_AMPLIFIERS } from "../amplifiers.ts";
import { MIB } from "../cost.ts";
import { concatBytes } from "../mutations.ts";
import type { Mutation, Target } from "../target.ts";
import { normalizeMessage, assertProperty } from "../target.ts";
import { JSON_MUTATIONS } from "../text-mutations.ts";
import { textTarget } from "./texts.ts";

const RECORDING = new URL("../../../packages/cli/test/playback/failover.jsonl.gz", import.meta.url);

/** Each line passes through several asynchronous generators, and may be one byte long. */
const LINES_COST = { usPerByte: 16, bytesPerByte: 6000 };

/** The backup file's container format. Its content is a snapshot, which has its own target. */
export function backupsTarget(): Target {
  const [empty, small] = [simBackup({}).bytes, simBackup({ a: "1", b: "2".repeat(900) }).bytes];
  const padder = new BackupPadder();
  return {
    name: "backups",
    seeds: [
      concatBytes([empty]),
      concatBytes([small]),
      concatBytes([padder.pass(small), padder.finish()]),
    ],
    mutations: [fixHash, ...JSON_MUTATIONS.map(inHeader)],
    amplifiers: JSON_AMPLIFIERS.map(inHeader),
    check: (input) => {
      const random = new SeededRandom(`chunks of ${crc32(input)}`);
      const whole = readBackup(input, () => input.length);
      const split = readBackup(input, () => 1 + random.exponential(1 + input.length / 32));
      assertProperty(whole === split, () => `in one chunk: ${whole}; in several: ${split}`);
      return normalizeMessage(whole);
    },
  };
}

function readBackup(input: Uint8Array, size: () => number): string {
  let content = 0;
  const decoder = new BackupDecoder((chunk) => (content = crc32(chunk, content)));
  try {
    for (let at = 0; at < input.length;) {
      const chunk = input.subarray(at, at + size());
      at += chunk.length;
      decoder.write(chunk);
    }
    decoder.finish();
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    // The guess at a foreign file's kind depends on how much of it has arrived.
    return `refused ${error.code === "foreign" ? error.code : error.message}`;
  }
  assertProperty(Buffer.compare(fixHash(input), input) === 0, () => "a wrong hash is accepted");
  return `ok ${content}`;
}

function fixHash(input: Uint8Array): Uint8Array {
  const hashed = input.subarray(0, format.HASH_OFFSET - format.TRAILER_BYTES);
  return concatBytes([hashed, createHash("sha256").update(hashed).digest()]);
}

function inHeader<Rest>(
  change: (header: Uint8Array, random: Parameters<Mutation>[1], rest: Rest) => Uint8Array,
): typeof change {
  return (input, random, rest) => {
    if (input.length < format.PREAMBLE_BYTES) return input;
    const preamble = Buffer.from(input.subarray(0, format.PREAMBLE_BYTES));
    const end = preamble.length + preamble.readUInt32BE(12);
    const header = change(input.subarray(preamble.length, end), random, rest);
    preamble.writeUInt32BE(header.length, 12);
    return fixHash(concatBytes([preamble, header, input.subarray(end)]));
  };
}

/** Every format of `quorate import`. */
export function importsTarget(): Target {
  const record = { createRevision: 2, modRevision: 3, version: 2, lease: null };
  const exported = [
    formatHeaderLine({ revision: 9, prefix: Buffer.of() }),
    formatKeyLine({ ...record, key: Buffer.from("a"), value: Buffer.from("1") }),
    formatKeyLine(
      { ...record, key: Buffer.from("b"), value: Buffer.of(0, 255), lease: "a0" },
      4e12,
    ),
    formatEndLine(2),
  ].map((line) => line.trimEnd());
  const kv = { key: "YQ==", create_revision: 2, mod_revision: 2, version: 1, value: "MQ==" };
  const documents = [
    { header: { cluster_id: 1, revision: 9, raft_term: 2 }, kvs: [kv], count: 1 },
    [{ key: "a", flags: 0, value: "MQ==" }],
    { a: "1", b: { c: [1, 2], d: {} } },
  ].map((document) => JSON.stringify(document));
  const env = "# comment\nexport A=1 # one\nB=\"two\\n\nlines\"\nC='$HOME'\n";
  const target = textTarget("imports", [exported.join("\n"), ...documents, env], (_text, input) =>
    classifyOutcome(async () => {
      const source = await openSource(Readable.from([input]), { flatten: false });
      const keys = await Readable.from(source.keys).toArray();
      if (source.kind === "lines") return `lines ${Math.min(3, keys.length)}`;
      if (source.format === "json") await openSource(Readable.from([input]), { flatten: true });
      return `${source.format} ${Math.min(3, keys.length)} ${source.notes.length}`;
    }),
  );
  return { ...target, cost: LINES_COST };
}

/** The start of a recording of `quorate record`, with the nodes' traces. */
export function recordingsTarget(): Target {
  const lines = gunzipSync(readFileSync(RECORDING)).toString().split("\n");
  const inputs = lines.filter((line) => !line.startsWith('{"kind":"trace"')).slice(0, 12);
  const trace = lines.find((line) => line.startsWith('{"kind":"trace"')) ?? "";
  const seeds = [inputs, [...inputs.slice(0, 8), trace]].map((some) => some.join("\n"));
  const target = textTarget("recordings", seeds, (_text, input) =>
    classifyOutcome(async () => {
      const episodes = new RecordedEpisodes();
      let itemCount = 0;
      for await (const _ of readRecording(Readable.from([input]), "file", episodes)) itemCount += 1;
      return `${Math.min(itemCount, 12)} ${episodes.elections.length}`;
    }),
  );
  return { ...target, cost: { ...LINES_COST, baseBytes: 32 * MIB } };
}

async function classifyOutcome(read: () => Promise<string>): Promise<string> {
  try {
    return `ok ${await read()}`;
  } catch (error) {
    if (!(error instanceof CommandError || error instanceof EncodingError)) throw error;
    return `refused ${normalizeMessage(error.message).slice(0, 30)}`;
  }
}
