import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { parseEnv } from "node:util";
import { gzipSync, zstdCompressSync } from "node:zlib";

import { simBackup } from "../../../sim/src/founding/sim-backup.ts";
import { CommandError } from "../../src/shell/errors.ts";
import { openSource, type SourceOptions } from "../../src/transfer/import-source.ts";

interface ParsedSource {
  readonly format: string;
  /** Values as Latin-1. A leased key ends with `*`. */
  readonly keys: Readonly<Record<string, string>>;
  readonly notes: readonly string[];
}

async function read(
  file: string | Buffer,
  options: Partial<SourceOptions> = {},
): Promise<ParsedSource> {
  const bytes = Buffer.from(file);
  const input = Readable.from([bytes.subarray(0, 5), bytes.subarray(5)]);
  const source = await openSource(input, { flatten: false, ...options });
  const keys = new Map<string, string>();
  for await (const { key, value, isLeased } of source.keys) {
    keys.set(key.toString() + (isLeased ? "*" : ""), value.toString("latin1"));
  }
  const { format, notes } = source.kind === "lines" ? { format: "lines", notes: [] } : source;
  return { format, keys: Object.fromEntries(keys), notes };
}

async function assertRefused(
  cases: readonly (readonly [string | Buffer, RegExp])[],
): Promise<void> {
  for (const [file, expected] of cases) {
    await assert.rejects(read(file), (error) => {
      assert.ok(error instanceof CommandError && error.code === "usage", String(error));
      assert.match([error.message, ...error.why, ...error.remedies].join("; "), expected);
      return true;
    });
  }
}

const etcd = (rest: string): string =>
  `{"header":{"cluster_id":14841639068965178418,"revision":9,"raft_term":2}${rest}}\n`;
const REVISIONS = '"create_revision":2,"mod_revision":2,"version":1';
const ETCD = etcd(
  `,"kvs":[{"key":"YQ==",${REVISIONS},"value":"AP8="},{"key":"Yg==",${REVISIONS}},` +
    `{"key":"Yw==",${REVISIONS},"value":"MQ==","lease":7587848943239472901}],"count":3`,
);
const CONSUL = `[
\t{"key": "app/", "flags": 0, "value": ""},
\t{"key": "app/a", "flags": 18446744073709551615, "value": "AP8="},
\t{"key": "app/b", "flags": 0, "value": null}
]`;

test("import: reads binary, empty and leased values from the JSON of etcdctl, jq and etcd's HTTP gateway", async () => {
  const expected = { format: "etcd", keys: { a: "\0\xff", b: "", "c*": "1" }, notes: [] };
  const parsed = JSON.parse(ETCD) as { readonly kvs: unknown };
  assert.deepEqual(await read(ETCD), expected);
  assert.deepEqual(await read(JSON.stringify(parsed, null, 2)), expected);
  assert.deepEqual(await read(JSON.stringify(parsed.kvs)), expected);
  assert.deepEqual(await read(ETCD.replaceAll(/:(\d+)/gu, ':"$1"')), expected);
});

test("import: incomplete etcd output, as from --limit or --keys-only, causes a warning or an error", async () => {
  const none = await read(etcd(""));
  assert.deepEqual([none.format, none.keys, none.notes.length], ["etcd", {}, 1]);
  const limited = await read(ETCD.replace('"count"', '"more":true,"count"'));
  assert.match(limited.notes.join(), /--limit/u);
  const keysOnly = etcd(`,"kvs":[{"key":"YQ==",${REVISIONS}}],"count":1`);
  assert.deepEqual((await read(keysOnly, { format: "etcd" })).keys, { a: "" });
  await assertRefused([
    [keysOnly, /--keys-only.*--format etcd/u],
    [etcd(',"count":3'), /only the number of keys/u],
    [etcd(',"deleted":1'), /has the field "deleted"/u],
    [ETCD.replace("MQ==", "M?=="), /^entry 3: "value" is not valid base64/u],
    [ETCD.slice(0, 150), /not valid JSON/u],
    [`{"key":"YQ==",${REVISIONS},"value":"MQ=="}`, /without jq/u],
  ]);
});

test("import: an object in place of a number reads the same if it has a field named toString", async () => {
  for (const document of [etcd(',"count":FIELD'), ETCD.replace("7587848943239472901", "FIELD")]) {
    const expected = await read(document.replace("FIELD", '{"other":1}'));
    for (const field of ['{"toString":1}', '[{"toString":1}]']) {
      assert.deepEqual(await read(document.replace("FIELD", field)), expected);
    }
  }
});

test("import: accepts etcd output that is a single line of several megabytes", async () => {
  const value = Buffer.alloc(1024 * 1024, "v").toString("base64");
  const kvs = ["YQ==", "Yg==", "Yw==", "ZA==", "ZQ=="].map((key) => ({ key, value }));
  const { keys } = await read(etcd(`,"kvs":${JSON.stringify(kvs)}`).trimEnd());
  assert.deepEqual(Object.keys(keys), ["a", "b", "c", "d", "e"]);
});

test("import: reads a Consul export with folders, flags, null values and sessions", async () => {
  const { format, keys, notes } = await read(CONSUL);
  assert.deepEqual([format, keys], ["consul", { "app/": "", "app/a": "\0\xff", "app/b": "" }]);
  assert.match(notes.join(), /flags are not imported: 1 key had.*folders/u);
  const api = await read('[{"Key":"l","Flags":0,"Value":"MQ==","Session":"adf4","LockIndex":1}]');
  assert.deepEqual(api.keys, { "l*": "1" });
  await assertRefused([[CONSUL.replace('"flags"', '"namespace":"a","flags"'), /namespaces/u]]);
});

test("import: stores JSON strings without their quotes, and JSON numbers exactly as written", async () => {
  const file = String.raw`{"s": "a\"}\n", "n": 12345678901234567890, "f": 1.10, "none": null,
    "db": {"ports": [1, {"x": " "}], "tls": {}, "a": {"on": true}}, "__proto__": ""}`;
  const plain = {
    s: 'a"}\n',
    n: "12345678901234567890",
    f: "1.10",
    none: "null",
    ["__proto__"]: "",
  };
  const whole = await read(file);
  const db = '{"ports":[1,{"x":" "}],"tls":{},"a":{"on":true}}';
  assert.deepEqual([whole.format, whole.keys], ["json", { ...plain, db }]);
  assert.match(whole.notes.join(), /1 nested object; add --flatten/u);
  const flat = { ...plain, "db/ports": '[1,{"x":" "}]', "db/tls": "{}", "db/a/on": "true" };
  assert.deepEqual(await read(file, { flatten: true }), { format: "json", keys: flat, notes: [] });
  assert.deepEqual((await read("{}")).keys, {});
  await assertRefused([
    ['{"a": 1, "a": 2}', /^the field "a" occurs twice/u],
    ['{"": 1}', /must not be empty/u],
    ['{"a": "#",\n# b\n"b": 1}', /line 2 has a comment that begins with #/u],
    ["{\n'a': 1}", /line 2 has single quotes/u],
  ]);
});

test("import: JSON may have comments and trailing commas, also on its first line", async () => {
  const fields = '"url": "http://a/*,]", /* "b": 1, */ "list": [1, 2, // two\n],}';
  const keys = { url: "http://a/*,]", list: "[1,2]" };
  for (const start of ["{", "// it's {\n{", "//a=b\n{", "/* one\ntwo */ {", "{ // }\n"]) {
    assert.deepEqual(await read(start + fields), { format: "json", keys, notes: [] });
  }
  const lines = '// rows\n{"key":"a","value":"//",} // one\n/* */\n{"key":"b","value":",}"}';
  assert.deepEqual(await read(lines), { format: "lines", keys: { a: "//", b: ",}" }, notes: [] });
  assert.deepEqual(await read(`// a dump\n${CONSUL.replace("\n]", ",]")}`), await read(CONSUL));
  assert.deepEqual((await read("//a=b\nc=http://d")).keys, { "//a": "b", c: "http://d" });
  await assertRefused([
    ['{"a": 1} /* open', /not valid JSON/u],
    ['{"a": 1,,}', /not valid JSON/u],
  ]);
});

test("import: in a .env file, ${NAME} takes the value of an earlier line", async () => {
  const file = [
    "APP_NAME=Laravel",
    "EMPTY=",
    "RAW='$HOME\\n${APP_NAME}'",
    'MAIL="${APP_NAME}${EMPTY}\\n"',
    'COPY="\\\\${RAW}"',
    "DB_PASSWORD=pa$sword${APP_NAME}",
    "APP_NAME=${APP_NAME}/2",
  ];
  assert.deepEqual((await read(file.join("\n"))).keys, {
    APP_NAME: "Laravel/2",
    EMPTY: "",
    RAW: "$HOME\\n${APP_NAME}",
    MAIL: "Laravel\n",
    COPY: "\\$HOME\\n${APP_NAME}",
    DB_PASSWORD: "pa$swordLaravel",
  });
  const others = ["${LATER}", "${HOME}", "$A", "${A:-1}", "$${A}", "\\${A}", "$(date)", "`date`"];
  const refused = ["A=1", ...others.map((value) => `B=${value}`), "C=${B}", "LATER=1"];
  await assertRefused([
    [refused.join("\n"), /^lines 2, 3, 4, 5, 6, 7, 8, 9: only \$\{NAME\} of an earlier line/u],
    [`A=${"x".repeat(1e6)}\nB=${"${A}".repeat(1000)}`, /^line 2 .* too much text/u],
  ]);
});

test("import: a .env file's escaped dollar sign is one dollar sign, and a doubtful one is refused", async () => {
  const file =
    String.raw`A=1
PRICE="only \$5"
NAMES="\$A \$` +
    String.raw`{A} \$\$ \\$5"
RAW='$$2y$$05 \$5'
HASH=$2y$05$7hT0
COPY=$` +
    "{RAW}";
  assert.deepEqual(await read(file), {
    format: "env",
    keys: {
      A: "1",
      PRICE: "only $5",
      NAMES: "$A ${A} $$ \\$5",
      RAW: String.raw`$$2y$$05 \$5`,
      HASH: "$2y$05$7hT0",
      COPY: String.raw`$$2y$$05 \$5`,
    },
    notes: [
      String.raw`line 3: \\ in double quotes is one backslash, while single quotes keep both`,
    ],
  });
  await assertRefused(
    ["$$2y$$05", '"$$5"', "5$$", String.raw`\$5`].flatMap((value) =>
      ["B", "PASSWORD"].map(
        (name) => [`A=1\n${name}=${value}`, /^line 2: .*Compose.*single quotes/u] as const,
      ),
    ),
  );
});

test("import: a line of a .env file is named if Compose would read a tab in it", async () => {
  const { keys, notes } = await read(String.raw`A="a\tb"
B='a\tb'
C=a\tb`);
  assert.deepEqual(
    Object.values(keys),
    Array.from({ length: 3 }, () => String.raw`a\tb`),
  );
  assert.match(notes.join("; "), /^line 1: \\t is kept[^;]*$/u);
});

test("import: .env files are parsed as in Node.js, including the 'export' keyword, quotes, comments and multi-line values", async () => {
  const file = [
    "# a comment",
    "export A=1",
    "B = two words  # a comment",
    String.raw`C="a # b\nc" # a comment`,
    String.raw`D='it "is" \n'`,
    'E="first',
    "# no comment",
    "",
    ' F=last"',
    "G=",
    "I=it's=so",
  ].join("\n");
  assert.deepEqual(await read(file), { format: "env", keys: { ...parseEnv(file) }, notes: [] });
});

test("import: .env syntax that tools interpret differently causes a warning or an error", async () => {
  const { keys, notes } = await read(String.raw`A=1
A="{\"a\":\"\\\"}"
B='$HOME/b'`);
  assert.deepEqual(keys, { A: String.raw`{"a":"\"}`, B: "$HOME/b" });
  assert.match(notes.join("; "), /^line 2: .*backslash.*line 2: .*again/u);
  await assertRefused([
    ["A=1\nB\nC=3", /^line 2 is not NAME=value/u],
    ["A=1\nB=se#cret", /^line 2 has a # /u],
    ['A="open\nB=2', /^line 1 has a value without its closing "/u],
    ['A="open\nB="2"', /^line 1 .* after its closing " in line 2/u],
    [`A=${"x".repeat(1536 * 1024 + 1)}`, /^line 1: "value" has 1572865 bytes/u],
  ]);
});

test("import: every format is accepted with a BOM, CRLF line ends or UTF-16", async () => {
  for (const file of [ETCD, CONSUL, '{\n"a": 1\n}', 'A="1\n2"\nB=3', '{"key":"a","value":"1"}']) {
    const saved = `\u{FEFF}\n${file}\n`.replaceAll("\n", "\r\n");
    assert.deepEqual(await read(saved), await read(file));
    assert.deepEqual(await read(Buffer.from(saved, "utf16le")), await read(file));
  }
});

test("import: input that matches several formats is refused unless --format is given", async () => {
  const list = '[{"key": "YQ==", "value": "MQ=="}]';
  const record = '{\n"key": "a", "value": "1"}';
  await assertRefused([
    [list, /--format quorate.*--format consul.*--format etcd/u],
    [record, /--format quorate.*--format json/u],
    ['{"key": "a", "host": "b"}', /--format json/u],
    ["db:\n  host: a\n", /none of the formats/u],
    ["# nothing\n", /nothing to import/u],
  ]);
  assert.deepEqual((await read(list, { format: "quorate" })).keys, { "YQ==": "MQ==" });
  assert.deepEqual((await read(list, { format: "consul" })).keys, { "YQ==": "1" });
  assert.deepEqual((await read(list, { format: "etcd" })).keys, { a: "1" });
  assert.deepEqual((await read(record, { format: "quorate" })).keys, { a: "1" });
  const line = record.replace("\n", "");
  assert.deepEqual(await read(line), { format: "lines", keys: { a: "1" }, notes: [] });
  assert.deepEqual((await read(line, { format: "json" })).keys, { key: "a", value: "1" });
});

test("import: endless input is refused at the 128 MiB limit", async () => {
  const piece = Buffer.alloc(1024 * 1024, "x");
  const endless = Readable.from(
    (function* pieces() {
      for (;;) yield piece;
    })(),
  );
  await assert.rejects(openSource(endless, { flatten: false }), /more than 128 MiB/u);
});

test("import: recognizes and rejects a Quorate backup, an etcd snapshot and a compressed file", async () => {
  const record = '{"key":"a","value":"1"}\n';
  const snapshot = Buffer.concat([Buffer.alloc(16), Buffer.from("edda0ced02000000", "hex")]);
  await assertRefused([
    [Buffer.from(simBackup({ a: "1" }).bytes), /is a backup.*quorate up --name copy --from/u],
    [snapshot, /is a snapshot of etcd; restore it with etcd/u],
    [gzipSync(record), /compressed with gzip; gzip -dc/u],
    [zstdCompressSync(record), /compressed with zstd; zstd -dc/u],
  ]);
});
