import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { COMMAND_GROUPS } from "../../src/commands/index.ts";
import { runIsolated } from "../system/run-here.ts";

/** A loopback port on which nothing ever listens: the one of tcpmux. */
const CLOSED_ENDPOINT = "127.0.0.1:1";

test("usage: quorate without arguments prints a one-screen overview, and help --all prints the full list", async (context) => {
  const { code, stdout, stderr } = await runIsolated(context, []);
  assert.deepEqual([code, stderr], [0, ""]);
  assert.ok(stdout.split("\n").length <= 24, stdout);
  assert.match(stdout, /tour +see[^]*dash +watch[^]*quorate help --all/u);
  assert.doesNotMatch(stdout, / $/mu, "each command has its summary");
  const all = await runIsolated(context, ["help", "--all"]);
  for (const part of ["Local cluster", "Keys:", "Cluster:", "Global options:", "check-history"]) {
    assert.ok(all.stdout.includes(part), part);
  }
  assert.match((await runIsolated(context, ["lease"])).stdout, /^Usage: quorate lease/u);
});

test("usage: all help fits 80 columns", async (context) => {
  const names = COMMAND_GROUPS.flatMap(({ files }) => files).flatMap((file) => file.names);
  const asked = [[], ["help", "--all"], ["help", "exit-codes"], ...names.map((one) => [one, "-h"])];
  for (const args of asked) {
    const { stdout } = await runIsolated(context, args);
    // The length of the manual's path depends on where the clone is.
    assert.doesNotMatch(stdout, /^(?!Manual: ).{81}/mu);
    const children =
      /^Commands:\n(?: .*\n)+/mu.exec(stdout)?.[0].match(/(?<=^ {2})[\w-]+/gmu) ?? [];
    if (args.length === 2) asked.push(...children.map((child) => args.toSpliced(1, 0, child)));
  }
  assert.ok(asked.some((args) => args.includes("promote")));
});

test("quorate verify: an unknown fault or an invalid number is a usage error with exit code 2", async (context) => {
  const wrong = await runIsolated(context, ["verify", "--faults", "kill,flood"]);
  assert.equal(wrong.code, 2);
  assert.match(
    wrong.stderr,
    /unknown fault "flood"\n {2}why: {2}faults: kill, pause, partition; or none/u,
  );
  assert.equal((await runIsolated(context, ["verify", "--clients", "0"])).code, 2);
  assert.equal((await runIsolated(context, ["verify", "--duration", "soon"])).code, 2);
  assert.equal((await runIsolated(context, ["verify", "--endpoints", CLOSED_ENDPOINT])).code, 4);
  assert.equal(
    (await runIsolated(context, ["partition", "n1", "--endpoints", CLOSED_ENDPOINT])).code,
    4,
  );
});

test("usage: every command has help with examples, exit 0", async (context) => {
  const names =
    "up down ps kill stop start restart pause resume partition heal verify logs put get del incr ls txn watch lease lock elect compact status dash add-node remove-node member";
  for (const name of [...names.split(" "), "move-leader", "finish-upgrade", "check-history"]) {
    const { code, stdout } = await runIsolated(context, [name, "--help"]);
    assert.equal(code, 0, name);
    assert.match(stdout, new RegExp(`Examples:\\n  quorate ${name}`, "u"));
    assert.equal(stdout.match(/^Global options:/gmu)?.length, 1, name);
    assert.doesNotMatch(stdout, /Global Options|default: false|default: \d{4}/u);
    assert.deepEqual(await runIsolated(context, ["help", name]), { code, stdout, stderr: "" });
  }
});

test("usage: help exit-codes prints the table", async (context) => {
  const { code, stdout } = await runIsolated(context, ["help", "exit-codes"]);
  assert.equal(code, 0);
  assert.match(stdout, / {4}5 {2}nodes are running\D*nothing\s+was\s+applied/u);
  const json = await runIsolated(context, ["help", "exit-codes", "-o", "json"]);
  const document = JSON.parse(json.stdout) as { exitCodes: { name: string; code: number }[] };
  assert.equal(document.exitCodes.find(({ name }) => name === "outcomeUnknown")?.code, 6);
});

const USAGE_ERRORS: readonly (readonly [readonly string[], RegExp, RegExp])[] = [
  [["dashboard"], /unknown command 'dashboard'/u, /try: +quorate dash$/mu],
  [["delete", "key"], /unknown command 'delete'/u, /try: +quorate del$/mu],
  [["help", "dashboard"], /unknown help topic/u, /quorate help dash$/mu],
  [["member", "lst"], /unknown command 'lst'/u, /try: +quorate member list$/mu],
  [["lease", "revok", "1"], /unknown command 'revok'/u, /try: +quorate lease revoke$/mu],
  [["sttaus"], /unknown command 'sttaus'/u, /quorate status/u],
  [["get", "k", "--vale-only"], /unknown option '--vale-only'/u, /--value-only/u],
  [["get", "k", "--write-out=fields"], /"fields" is not an output format/u, /-o json/u],
  [["get", "k", "--command-timeout=0s"], /"0s" is too short/u, /500ms/u],
  [["watch", "-i"], /unknown option '-i'/u, /one command for each key/u],
  [["endpoint", "health"], /unknown command 'endpoint'/u, /quorate status/u],
  [["get"], /missing required argument 'key'/u, /quorate get --help/u],
  [["get", "k", "m", "extra"], /too many arguments/u, /quorate get --help/u],
  [["get", "k", "--consistency", "maybe"], /argument 'maybe' is invalid/u, /get --help/u],
  [["get", "k", "--timeout", "5"], /"5" is not a duration/u, /500ms/u],
  [["get", "k", "-o", "xml"], /"xml" is not an output format/u, /-o json/u],
  [["get", "k", "--endpoints", "nowhere"], /--endpoints: "nowhere" is not host:port/u, /7001/u],
  [["up", "-n", "0"], /-n: "0" is not a whole number from 1 to 99/u, /from/u],
  [["up", "--name", "a/b"], /"a\/b" is not a valid cluster name/u, /--name demo/u],
  [["put", "", "v"], /the key must not be empty/u, /quorate put/u],
  [["put", "k", "v", "--if-rev", "0"], /--if-rev: "0" is not a whole number/u, /from 1/u],
  [["put", "k", "v", "--if-rev", "3", "--if-absent"], /cannot be combined/u, /no revision/u],
  [["put", "k", "v", "--if-rev", "1,000"], /"1,000" is not a whole number/u, /1_000/u],
  [["put", "k", "v", "--if-rev", "9007199254740992"], /from 1 to 9007199254740991/u, /whole/u],
  [["get", "k", "--timeout", "0s"], /"0s" is too short/u, /500ms/u],
  [["get", "k", "--timeout", "1,500ms"], /"1,500ms" is not a duration/u, /thousands/u],
  [["get", "k", "--max-staleness", "5"], /"5" is not a duration/u, /500ms/u],
  [["member", "add", "n4", "nowhere"], /"nowhere" is not host:port/u, /127\.0\.0\.1:7004/u],
  [["member", "remove", "-n4"], /unknown option '-n4'/u, /--help/u],
  [["member", "promote", "n 4"], /"n 4" is not a valid node name/u, /member list/u],
  [["member", "replace", "n3", "n4"], /a new name and its address, or neither/u, /n4 127/u],
  [["member", "replace", "n3", "--dry-run"], /takes only --force/u, /member list/u],
  [
    ["member", "add", "n4", "h:1", "--if-config", "x"],
    /--if-config: "x" is not a whole/u,
    /from 0/u,
  ],
  [["member", "frobnicate"], /unknown command 'frobnicate'/u, /--help/u],
  [["kill"], /kill: no node was given/u, /quorate kill leader/u],
  [["kill", "n1", "-s", "NOPE"], /"NOPE" is not a signal/u, /-s KILL/u],
  [["dash", "-o", "table", "--fps", "0"], /--fps: "0" is not a whole number/u, /from 1 to 30/u],
  [["help", "nothing"], /unknown help topic "nothing"/u, /help exit-codes/u],
];

for (const [args, what, remedy] of USAGE_ERRORS) {
  test(`usage: ${args.join(" ")} exits 2 and says what to try`, async (context) => {
    const { code, stdout, stderr } = await runIsolated(context, args);
    assert.deepEqual([code, stdout], [2, ""]);
    assert.match(stderr, what);
    assert.match(stderr, remedy);
    assert.match(stderr, /^error: /u);
  });
}

test("environment: an empty variable counts as unset, and an invalid variable is reported with its value", async (context) => {
  const blank = { QUORATE_CLUSTER: "", QUORATE_TIMEOUT: "", QUORATE_OUTPUT: " ", HOME: "/" };
  const { code, stdout } = await runIsolated(context, ["ps"], { ...blank, QUORATE_ENDPOINTS: "" });
  assert.deepEqual([code, stdout], [0, ""]);

  for (const [variable, value, flag] of [
    ["QUORATE_CLUSTER", "a/b", ["--name", "demo"]],
    ["QUORATE_TIMEOUT", "5", ["--timeout", "5s"]],
    ["QUORATE_TIMEOUT", "5", ["--command-timeout", "5s"]],
    ["QUORATE_TIMEOUT", "0s", ["--timeout", "5s"]],
    ["QUORATE_OUTPUT", "xml", ["-o", "simple"]],
  ] as const) {
    const wrong = await runIsolated(context, ["logs"], { [variable]: value });
    assert.equal(wrong.code, 2);
    assert.ok(wrong.stderr.startsWith(`error: ${variable} in the environment: "${value}"`));
    assert.ok(wrong.stderr.includes(`unset ${variable}`));
    const overruled = await runIsolated(context, ["logs", ...flag], { [variable]: value });
    assert.equal(overruled.code, 3, "a flag goes before it");
    assert.equal((await runIsolated(context, ["--help"], { [variable]: value })).code, 0);
  }
  const told = await runIsolated(context, ["ps"], { QUORATE_TIMEOUT: "x", QUORATE_OUTPUT: "json" });
  assert.match((JSON.parse(told.stderr) as { what: string }).what, /^QUORATE_TIMEOUT/u);
});

test("QUORATE_ENDPOINTS tolerates a BOM, CRLF line ends and a trailing comma", async (context) => {
  const list = `\ufeff${CLOSED_ENDPOINT},\r\n ${CLOSED_ENDPOINT},\r\n`;
  const { code, stderr } = await runIsolated(context, ["status"], { QUORATE_ENDPOINTS: list });
  assert.equal(code, 4);
  assert.doesNotMatch(stderr, /is not host:port/u);
});

test("arguments: a badly encoded key is rejected, and control characters are escaped in error messages", async (context) => {
  const args = ["get", "--endpoints", CLOSED_ENDPOINT, "--timeout", "100ms"];
  assert.equal((await runIsolated(context, [...args, "t\udcfcr"])).code, 4);
  const lost = await runIsolated(context, [...args, "t\udc00r"]);
  assert.equal(lost.code, 2);
  assert.match(lost.stderr, /the key "t\ufffdr" lost bytes before it reached this program/u);
  const noKey = await runIsolated(context, ["get", "--key-base64", "t%r"]);
  assert.match(noKey.stderr, /--key-base64: "t%r" is not base64/u);
  const unknown = await runIsolated(context, ["\u001b]0;x\u0007"]);
  assert.match(unknown.stderr, /unknown command '\\x1b\]0;x\\x07'/u);
});

test("usage: with -o json, an unknown flag is reported as JSON", async (context) => {
  const { code, stderr } = await runIsolated(context, ["-o", "json", "get", "k", "--nope"]);
  assert.equal(code, 2);
  const error = JSON.parse(stderr) as { code: string; exitCode: number; what: string };
  assert.deepEqual([error.code, error.exitCode], ["usage", 2]);
  assert.match(error.what, /--nope/u);
});

test("usage: dash rejects -o json and suggests status -o json", async (context) => {
  const { code, stdout, stderr } = await runIsolated(context, ["dash", "--once", "-o", "json"]);
  assert.deepEqual([code, stdout], [2, ""]);
  assert.deepEqual((JSON.parse(stderr) as { try: string[] }).try, ["quorate status -o json"]);
});

test("unreachable cluster: a command exits 4 and names the flag or variable that set the endpoints", async (context) => {
  const flagged = await runIsolated(context, [
    "get",
    "k",
    "--endpoints",
    CLOSED_ENDPOINT,
    "--timeout",
    "300ms",
  ]);
  assert.equal(flagged.code, 4);
  assert.match(flagged.stderr, /endpoints: from --endpoints/u);
  assert.match(flagged.stderr, /refused/u);
  const environment = { QUORATE_ENDPOINTS: CLOSED_ENDPOINT, QUORATE_TIMEOUT: "300ms" };
  const inherited = await runIsolated(context, ["put", "k", "v"], environment);
  assert.equal(inherited.code, 4);
  assert.match(inherited.stderr, /endpoints: from QUORATE_ENDPOINTS/u);
});

test("unreachable cluster: status still prints its report, and exits 4", async (context) => {
  const args = ["status", "--endpoints", CLOSED_ENDPOINT, "-o", "json"];
  const { code, stdout, stderr } = await runIsolated(context, args);
  assert.equal(code, 4);
  const report = JSON.parse(stdout) as { health: string; members: { health: string }[] };
  assert.equal(report.health, "unreachable");
  assert.deepEqual(
    report.members.map(({ health }) => health),
    ["down"],
  );
  assert.equal((JSON.parse(stderr) as { exitCode: number }).exitCode, 4);
});

test("status --wait exits 8 when it times out", async (context) => {
  const args = ["status", "--wait", "leader", "--endpoints", CLOSED_ENDPOINT, "--timeout", "200ms"];
  const { code, stderr } = await runIsolated(context, args);
  assert.equal(code, 8);
  assert.match(stderr, /the cluster has no leader with a quorum after 200 ms/u);
});

test("the 'no local cluster' error does not list a leftover folder as an existing cluster", async (context) => {
  const home = temporaryFolder(context);
  mkdirSync(join(home, "quorate", "gone", "nodes", "n1"), { recursive: true });
  const { stderr } = await runIsolated(context, ["logs", "--name", "gone"], {
    XDG_STATE_HOME: home,
  });
  assert.match(stderr, /there is no local cluster "gone"/u);
  assert.doesNotMatch(stderr, /there is "gone"/u);
});

test("commands that need a local cluster exit 3 and suggest 'quorate up' if there is none", async (context) => {
  for (const args of [["kill", "n1"], ["start"], ["stop", "all"], ["pause", "n1"], ["logs"]]) {
    const { code, stderr } = await runIsolated(context, args);
    assert.equal(code, 3, args.join(" "));
    assert.match(stderr, /there is no local cluster[^]*quorate up/u);
  }
  assert.equal((await runIsolated(context, ["down"])).code, 0);
  assert.equal((await runIsolated(context, ["ps"])).code, 0);
  assert.equal((await runIsolated(context, ["down", "--name", "nosuch"])).code, 3);
});
