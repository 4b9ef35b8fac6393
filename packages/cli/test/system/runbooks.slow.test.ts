/**
 * Runs the commands of the monitoring guide and of each runbook on a secure cluster, during the
 * runbook's incident if an injected fault can cause it.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { eventually, until } from "@quorate/testkit/eventually";
import { initialProgress } from "../../src/archive/writer/archiver-ports.ts";
import { metricsText } from "../../src/archive/writer/metrics-server.ts";
import { LATE_TRANSFER, LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";
import { REPOSITORY, shellExamplesOf } from "./manual.ts";

const read = (path: string): string => readFileSync(join(REPOSITORY, path), "utf8");

/** By heading. The page's opening has the name "". */
const SECTIONS = new Map(
  `\n${read("docs/guides/runbooks.md")}`

    .split(/^### /mu)
    .map((text) => [text.slice(0, text.indexOf("\n")), text]),
);

interface Incident {
  /** The commands that cause it. Incidents follow each other on one cluster. */
  readonly cause: readonly string[];
  /** What the status shows once it has set in. */
  readonly status?: RegExp;
  /** Its runbooks, and what their commands must print. */
  readonly runbooks: Readonly<Record<string, RegExp>>;
}

const INCIDENTS: readonly Incident[] = [
  {
    cause: ["disk n3 --full", "put a 1"],
    status: /disk full/u,
    runbooks: {
      QuorateDiskFull: /n3.*disk full/u,
      QuorateMemberLagging: /n3.*disk.*full/u,
      QuorateDiskFillingUp: /^quorate_disk_free_bytes \d+$/mu,
    },
  },
  {
    cause: ["heal", "disk n3 --slow 1m", "put a 2"],
    status: /disk stalled/u,
    runbooks: { QuorateDiskStalled: /n3.*disk stalled/u, QuorateDiskSlow: /n3/u },
  },
  {
    cause: ["kill n2 n3"],
    status: /no leader/u,
    runbooks: {
      QuorateNoLeader: /n2 and n3/u,
      QuorateQuorumLost: /n3.*down.*recover --apply/su,
      QuorateProposalsFailing: /no leader/iu,
    },
  },
  {
    cause: ["start n2"],
    status: /^n\d\sok\sleader/mu,
    runbooks: { QuorateMemberDown: /after: 2 of 2 voters/u },
  },
];

/**
 * A stand-in for curl, so that the tests need nothing but npm. It maps the manual's hosts to local
 * nodes.
 */
const curl = (firstPort: number): string => `exec "${process.execPath}" -e '
  const [, host = 1, path] = /^http:..(?:10.0.0.([123])|127.0.0.1):7081(.*)$/.exec(process.argv[1]);
  fetch("http://127.0.0.1:" + (${firstPort - 1} + Number(host)) + path)
    .then((reply) => reply.text()).then(console.log);' "$2"`;

test("every alert has a runbook, whose commands work as printed", async (t) => {
  const alerts = new Set(read("monitoring/alerts.yml").match(/(?<=alert: )\w+/gu));
  assert.deepEqual(new Set(SECTIONS.keys()), new Set(["", ...alerts]));
  const quorate = await LocalQuorate.prepare(t, 13);
  const shell = new ManualShell(t, quorate);
  const httpPort = quorate.basePort + 10;
  shell.addProgram("curl", curl(httpPort));
  const type = async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await eventually(command, async () => {
      const ended = await shell.run(command);
      return LATE_TRANSFER.test(ended.stderr) ? null : ended;
    });
    assert.equal(code, 0, `${command}\n${stdout}${stderr}`);
    return stdout;
  };
  const commandsOf = (name: string): string[] =>
    [...(SECTIONS.get(name) ?? "").matchAll(/^```sh\n(.*?)\n```$/gmsu)].flatMap(([, block = ""]) =>
      block.split("\n"),
    );
  await quorate.up("--secure", "--http-listen", String(httpPort));
  await quorate.succeed("user", "add", "shop", "--out", join(shell.folder, "shop.creds"));
  await quorate.succeed("put", "jobs/done/1", "ok");

  const staged = INCIDENTS.flatMap(({ runbooks }) => Object.keys(runbooks));
  const others = [...SECTIONS.keys()].filter((name) => !staged.includes(name));
  const guide = shellExamplesOf("docs/guides/monitoring.md").map(({ command }) =>
    command.replace("--http-listen 7081", `--http-listen ${httpPort}`),
  );
  for (const command of new Set([...guide, ...others.flatMap(commandsOf)])) {
    assert.notEqual(await type(command), "", command);
  }
  await checkNames(httpPort);

  await quorate.makeLeader("n1");
  for (const { cause, status = /^/u, runbooks } of INCIDENTS) {
    for (const words of cause) await quorate.succeed(...words.split(" "), "--timeout", "1m");
    await until(String(status), async () => status.test(await quorate.succeed("status")));
    for (const [name, expected] of Object.entries(runbooks)) {
      let printed = "";
      for (const command of commandsOf(name)) printed += await type(command);
      assert.match(printed, expected, `${name}\n${printed}`);
    }
  }
});

/** The reference lists exactly what a node and an archiver export, and nothing refers to another metric. */
async function checkNames(httpPort: number): Promise<void> {
  const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  const archiver = metricsText(initialProgress(0), 0);
  const exported = new Set((text + archiver).match(/(?<=^# TYPE )\w+/gmu));
  const listed = read("docs/reference/metrics.md").match(/(?<=^\| `)(?:quorate|process)_\w+/gmu);
  assert.deepEqual(new Set(listed), exported);
  for (const file of ["monitoring/alerts.yml", "monitoring/dashboard.json"]) {
    for (const name of read(file).match(/\b(?:quorate|process)_\w+/gu) ?? []) {
      assert.ok(exported.has(name.replace(/_(?:bucket|count)$/u, "")), `${file}: ${name}`);
    }
  }
}

test("up --http-listen: rejects unusable ports, and remembers the setting for nodes started later", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 12);
  const { basePort } = quorate;
  const flags = ["up", "--base-port", String(basePort), "--http-listen"];
  await quorate.fail(2, ...flags, String(basePort + 2));
  await quorate.fail(2, ...flags, "65535");
  await quorate.up("-n", "1");
  assert.match((await quorate.fail(9, ...flags, String(basePort + 1))).stderr, /quorate down/u);
  await quorate.succeed("down");
  await quorate.succeed(...flags, String(basePort + 1));
  // The next port is n1's for HTTP, so n2 takes the one after it.
  await quorate.succeed("add-node");
  assert.equal((await fetch(`http://127.0.0.1:${basePort + 3}/livez`)).status, 200);
});
