import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { readCommandLine } from "../../src/config/command-line.ts";
import { ConfigError } from "../../src/config/config-error.ts";
import { SETTING_BY_ETCD_FLAG } from "../../src/config/etcd-flags.ts";
import { findSetting } from "../../src/config/settings.ts";

const VALID = "--name n1 --data-dir data --cluster-id c --initial-cluster n1=127.0.0.1:7001";

function faultsOf(flags: string): string[] {
  try {
    readCommandLine(`${VALID} ${flags}`.split(" "));
  } catch (error) {
    assert.ok(error instanceof ConfigError);
    return error.faults.map(({ key, problem }) => `${key} ${problem}`);
  }
  return [];
}

test("etcd's flags: each is refused once, with its counterpart", () => {
  assert.deepEqual(
    faultsOf("--listen-peer-urls http://a:2380 --cert-file=c --election-timeout 9"),
    [
      "listen-peer-urls is not a known setting; write listen",
      "cert-file is not a known setting; write tls-cert",
      "election-timeout is not a known setting; write election-timeout-ms",
    ],
  );
});

test("unknown flags: only the word that can be the flag's value is passed over", () => {
  const unknown = "colour is not a known setting";
  assert.deepEqual(faultsOf("--colour red"), [unknown]);
  assert.deepEqual(faultsOf("--colour red stray"), ["stray is not a flag", unknown]);
  assert.deepEqual(faultsOf("--colour=red stray"), ["stray is not a flag", unknown]);
  assert.deepEqual(faultsOf("--bootstrap stray"), ["stray is not a flag"]);
});

test("etcd's flags: every counterpart exists, and the guide lists the pair", () => {
  const guide = new URL("../../../../docs/guides/etcd-api.md", import.meta.url);
  const rows = readFileSync(guide, "utf8").split("\n");
  for (const [flag, advice] of SETTING_BY_ETCD_FLAG) {
    const row = rows.find((line) => line.startsWith("|") && line.includes(`\`${flag}\``)) ?? "";
    for (const setting of advice.replace(/,.*/u, "").split(" or ")) {
      assert.ok(setting === "config" || findSetting(setting) !== undefined, setting);
      assert.ok(row.includes(`\`${setting}\``), `${flag} and ${setting}`);
    }
  }
});
