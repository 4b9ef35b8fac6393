import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { serializeCredentials } from "@quorate/client/lib";
import { createClusterKey, issueUserCertificate, serializeClusterKey } from "@quorate/wire/pki";
import type { Target } from "../../src/cluster/target.ts";
import { runCommandLine } from "../../src/commands/run-command-line.ts";
import { resolveTarget } from "../../src/target/resolve-target.ts";
import { type Ended, runHere } from "../system/run-here.ts";

const folder = mkdtempSync(join(tmpdir(), "quorate-access-"));
after(() => rmSync(folder, { recursive: true }));

function saved(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

async function credentialsOf(clusterId: string): Promise<[key: string, credentials: string]> {
  const clusterKey = await createClusterKey(clusterId);
  const { ca, cert, key } = await issueUserCertificate(clusterKey, { name: "shop" });
  const fields = { clusterId, endpoints: [`${clusterId}.example:1`], ca, certificate: cert, key };
  return [
    saved(`prod/${clusterId}.key`, serializeClusterKey(clusterKey)),
    saved(`${clusterId}.creds`, serializeCredentials(fields)),
  ];
}

mkdirSync(join(folder, "prod"));
const [KEY, SHOP] = await credentialsOf("prod");
const [, OTHER] = await credentialsOf("other");
const CONFIG = saved(
  "prod/quorate.json",
  '\uFEFF{"cluster-id": "prod", "cluster-key": "prod.key",\r\n"initial-cluster": {"n2": "b.example:2", "n1": "a.example:2"},}',
);

/** Runs a command that chooses its target, and connects to nothing. */
async function choose(
  args: readonly string[],
  variables: object = {},
): Promise<Ended & { target?: Target }> {
  let target: Target | undefined;
  const ended = await runHere(
    (words, surroundings) =>
      runCommandLine(words, surroundings, ({ program, runAction }) => {
        program
          .command("choose")
          .action(() => runAction((context) => void (target = resolveTarget(context))));
      }),
    [...args, "choose", "--verbose"],
    {
      environment: { XDG_STATE_HOME: folder, ...variables },
      commandPrefix: "quorate",
      scriptPath: "",
    },
  );
  return { ...ended, ...(target === undefined ? {} : { target }) };
}

async function rulesOf(args: readonly string[], variables: object = {}): Promise<string> {
  const { target, stderr } = await choose(args, variables);
  return target === undefined ? stderr : `${target.endpointsSource}; ${target.credentialsSource}`;
}

test("--config supplies the members, the cluster ID and a key path relative to the configuration file", async () => {
  const { target } = await choose(["--config", CONFIG]);
  const members = [
    { name: "n1", address: "a.example:2" },
    { name: "n2", address: "b.example:2" },
  ];
  assert.deepEqual(
    [target?.members, target?.clusterId, target?.clusterKeyPath],
    [members, "prod", KEY],
  );
  assert.equal((await choose(["--credentials", KEY])).target?.clusterKeyPath, KEY);
  assert.equal((await choose(["--credentials", SHOP])).target?.clusterKeyPath, undefined);
});

test("connection flags take precedence over environment variables", async () => {
  const cases: readonly (readonly [readonly string[], object, string])[] = [
    [[], { QUORATE_CREDENTIALS: SHOP }, "from QUORATE_CREDENTIALS; from QUORATE_CREDENTIALS"],
    [["--config", CONFIG, "--credentials", SHOP], {}, "from --config; from --credentials"],
    [
      ["--config", CONFIG],
      { QUORATE_CREDENTIALS: OTHER },
      "from --config; from the cluster-key of --config",
    ],
    [
      [],
      { QUORATE_CONFIG: CONFIG, QUORATE_CREDENTIALS: SHOP },
      "from QUORATE_CONFIG; from QUORATE_CREDENTIALS",
    ],
    [
      ["--credentials", SHOP],
      { QUORATE_ENDPOINTS: "c.example:3" },
      "from --credentials; from --credentials",
    ],
    [
      ["--endpoints", "c.example:3"],
      { QUORATE_CONFIG: CONFIG },
      "from --endpoints; from the cluster-key of QUORATE_CONFIG",
    ],
  ];
  for (const [args, variables, rules] of cases) assert.equal(await rulesOf(args, variables), rules);
  const { target } = await choose(["--credentials", OTHER], { QUORATE_CONFIG: CONFIG });
  assert.deepEqual([target?.clusterId, target?.clusterKeyPath], ["other", undefined]);
});

test("an invalid credentials file or a missing password is a usage error that prints no secret", async () => {
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [["--credentials", CONFIG], /--credentials: .*(?:--config|not valid JSON)/u],
    [["--config", KEY], /holds credentials, not a configuration/u],
    [["--config", join(folder, "prod")], /it is a directory/u],
    [["--config", saved("password", "hunter2")], /does not contain a JSON object/u],
    [["--credentials", ""], /take the path of a file/u],
    [["--credentials", SHOP, "--user", "ann"], /needs a password/u],
    [["--user", "ann:hunter2"], /only to nodes that TLS has verified/u],
  ];
  for (const [args, message] of cases) {
    const { code, stderr } = await choose(args);
    assert.equal(code, 2, stderr);
    assert.match(stderr, message);
    assert.doesNotMatch(stderr, /hunter2|PRIVATE/u);
  }
});

test("a configuration may not name a member, an address or a setting twice", async () => {
  const cases = [
    ['{"initial-cluster": "n1=a:1,n1=b:1"}', /names n1 twice/u],
    ['{"initial-cluster": "n1=a:1,n2=a:1"}', /names a:1 twice/u],
    ['{"initial-cluster": {"n1": "a:1", "\\u006e1" : "b:1",}}', /names ".*1" twice/u],
    [
      '{"cluster-id": "a", "initial-cluster": {"n1": "a:1"}, "cluster-id": "b"}',
      /"cluster-id" twice/u,
    ],
  ] as const;
  for (const [text, message] of cases) {
    assert.match(await rulesOf(["--config", saved("twice.json", text)]), message);
  }
  const text = '{"name": "name", "data-dir": "{\\"name\\":", "initial-cluster": {"name": "a:1"}}';
  const { target } = await choose(["--config", saved("once.json", text)]);
  assert.deepEqual(target?.endpoints, ["a:1"]);
});

test("a cluster-id without a value is refused, because it would switch off the check of the cluster", async () => {
  for (const value of ["null", '""', '" "']) {
    const file = saved("unset.json", `{"cluster-id": ${value}, "initial-cluster": "n1=a:1"}`);
    assert.match(await rulesOf(["--config", file]), /cluster-id has no value/u);
    const viaVariable = await rulesOf(["--endpoints", "a:1"], { QUORATE_CONFIG: file });
    assert.match(viaVariable, /cluster-id has no value/u);
    const { target } = await choose(["--config", file], { QUORATED_CLUSTER_ID: "prod" });
    assert.deepEqual(target?.endpoints, ["a:1"]);
  }
});

test("a configuration may have comments, but no name that quorated would refuse", async () => {
  for (const name of ["cluster_id", "clustr-id", "cluster-kee", "config", "toString"]) {
    const file = saved("misspelt.json", `{"${name}": "prod", "initial-cluster": "n1=a:1"}`);
    const refusal = new RegExp(`not a known setting: ${name}`, "u");
    assert.match(await rulesOf(["--config", file]), refusal);
    assert.match(await rulesOf(["--endpoints", "a:1"], { QUORATE_CONFIG: file }), refusal);
  }
  const file = saved("noted.json", '// prod\n{"listen": "a:1", /* ms */ "tick-ms": 5, // end\n}');
  assert.match(
    await rulesOf(["--config", file], { QUORATED_CLUSTERID: "a" }),
    /QUORATED_CLUSTERID/u,
  );
  const inPod = {
    QUORATED_CONFIG: file,
    QUORATED_SERVICE_HOST: "a",
    QUORATED_PORT: "1",
    QUORATED_X: "",
  };
  assert.deepEqual((await choose(["--config", file], inPod)).target?.endpoints, ["a:1"]);
});

test("a configuration without an address needs endpoints from elsewhere", async () => {
  const QUORATE_CONFIG = saved("no-address.json", '{"cluster-id": "prod"}');
  assert.match(await rulesOf([], { QUORATE_CONFIG }), /names no address/u);
  const { target } = await choose(["--endpoints", "a:1"], { QUORATE_CONFIG });
  assert.equal(target?.clusterId, "prod");
});
