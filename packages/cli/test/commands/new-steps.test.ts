/** Pastes the steps of `quorate new` on hosts into a shell whose programs only report their calls. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { type Ended, runHere, TODAY } from "../system/run-here.ts";

const THREE = "10.0.0.1 10.0.0.2 10.0.0.3";
const LOCAL = "127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003";

interface Folder {
  readonly created: Ended;
  readonly update: (hosts?: string) => Promise<Ended>;
  readonly read: (name: string) => string;
  readonly write: (name: string, text: string) => void;
}

async function createFolder(t: TestContext, hosts: string): Promise<Folder> {
  const path = join(temporaryFolder(t), "prod");
  const around = { environment: {}, commandPrefix: "quorate", scriptPath: "quorate" };
  const run = (words: string): Promise<Ended> =>
    runHere(TODAY, ["new", "prod", "--dir", path, ...words.trim().split(" ")], around);
  return {
    created: await run(hosts),
    update: (changed = "") => run(`--update ${changed}`),
    read: (name) => readFileSync(join(path, name), "utf8"),
    write: (name, text) => writeFileSync(join(path, name), text),
  };
}

/** The calls that wait or change a node. `members` is `ID:ROLE …`, and calls that contain `failing` fail. */
function paste({ stdout }: Ended, { members = "", failing = "none", input = "" } = {}): string[] {
  const script = `PATH=/nonexistent; exec 3>&1 >/dev/null
    call() { echo "$*" >&3; [[ $* != *"${failing}"* ]]; }
    for name in cut grep; do eval "$name() { PATH='${process.env["PATH"]}' command $name \\"\\$@\\"; }"; done
    seq() { echo 1 2; }; sleep() { :; }; scp() { :; }; env() { :; }
    ssh() { local all=$*; all=\${all#*root@}; call "\${all/systemctl /}"; }
    quorate() { shift 2; call "$@" && for m in ${members}; do printf '%s\\th:1\\t%s\\n' \${m/:/ }; done; }
    ${/^Next.*\n((?: .*\n)+)/mu.exec(stdout)?.[1] ?? assert.fail(stdout)}`;
  const ended = spawnSync("bash", ["-c", script], { encoding: "utf8", input });
  assert.equal(ended.stderr, "");
  return ended.stdout
    .split("\n")
    .filter((call) => !/^$|mkdir|daemon-reload|member list/u.test(call))
    .map((call) =>
      call.replaceAll(/status --wait | --timeout.*| --now|\/etc\/quorate\/|\.service/gu, ""),
    );
}

test("quorate new --update: the printed steps remove and stop a node only after its replacement is a voter", async (t) => {
  const ended = await (await createFolder(t, THREE)).update("10.0.0.1 10.0.0.2 10.0.0.4");
  const start = "10.0.0.4 enable quorate";
  for (const members of ["n3:voter", "n3:voter n4.0a1b2c:staging n40:voter"]) {
    assert.deepEqual(paste(ended, { members }), [start]);
  }
  const members = "n3:voter n4.0a1b2c:voter";
  const all = [start, "member remove n3", "10.0.0.3 disable quorate", "healthy"];
  assert.deepEqual(paste(ended, { members }), all);
  assert.deepEqual(paste(ended, { members, failing: "10.0.0.3" }), all, "the host is gone");
  assert.deepEqual(paste(ended, { members, failing: "remove" }), all.slice(0, 2));
  assert.deepEqual(paste(ended, { members: "n4:voter" }), all.toSpliced(1, 1), "pasted again");
  assert.match(ended.stdout, /paste the same block again/u);
});

test("quorate new --update: new nodes are added before old nodes are removed, even if the cluster shrinks", async (t) => {
  const ended = await (await createFolder(t, THREE)).update("10.0.0.1 10.0.0.4");
  assert.deepEqual(paste(ended, { members: "n2:voter n3:voter" }), ["10.0.0.4 enable quorate"]);
});

test("quorate new --update: after an address change, prints steps for a rolling restart, or warns if an outage is needed", async (t) => {
  const named = await (await createFolder(t, THREE)).update("n1=a n2=b n3=10.0.0.3:7002");
  const hosts = ["a", "b", "10.0.0.3"];
  assert.deepEqual(paste(named), [
    ...hosts.map((host) => `${host} enable quorate`),
    ...hosts.flatMap((host) => ["healthy", `${host} restart quorate`]),
    "healthy",
  ]);
  assert.equal(named.stderr, "");
  for (const moved of [
    "n1=10.0.1.1 n2=10.0.1.2 n3=10.0.1.3",
    "n1=10.0.0.1:1 n2=10.0.0.2:1 n3=10.0.0.3:1",
  ]) {
    const ended = await (await createFolder(t, THREE)).update(moved);
    assert.match(paste(ended).join(), /^(?:\S+ restart quorate,){3}healthy$/u);
    assert.match(ended.stderr, /restart n1, n2, n3 without waiting.*outage/u);
  }
});

test("quorate new --update: refuses to rename a node's systemd unit or to reassign the unit to another node", async (t) => {
  const folder = await createFolder(t, THREE);
  const before = folder.read("quorate.json");
  for (const [hosts, why] of [
    [`${THREE} 10.0.0.1:7002`, /n1 cannot share the host/u],
    ["10.0.0.1:7002 10.0.0.2 10.0.0.3", /n4 would take the unit.*n1=10\.0\.0\.1:7002/su],
    ["10.0.0.1 n2=10.0.0.3", /n2 would take the unit and the data directory of n3/u],
    ["n1=10.0.0.9 n4=10.0.0.1 10.0.0.2", /n4 would take the unit and the data directory of n1/u],
  ] as const) {
    const { code, stderr } = await folder.update(hosts);
    assert.deepEqual([code, folder.read("quorate.json")], [9, before]);
    assert.match(stderr, why);
  }
});

test("quorate new --update: when one of two nodes on a host is removed, the other keeps the same systemd unit", async (t) => {
  const folder = await createFolder(t, "a a:7002 b b:7002");
  const unit = folder.read("quorate-n1.service");
  assert.deepEqual(paste(await folder.update("a b"), { members: "n2:voter" }), [
    "member remove n2",
    "a disable quorate-n2",
    "b disable quorate-n4",
    "healthy",
  ]);
  assert.equal(paste(await folder.update("a b c"))[0], "c enable quorate-n4");
  assert.deepEqual(
    paste(await folder.update()).filter((call) => call !== "healthy"),
    ["a restart quorate-n1", "b restart quorate-n3", "c restart quorate-n4"],
  );
  assert.equal(folder.read("quorate-n1.service"), unit);
});

test("quorate new: the printed steps for local nodes stop at the first failure", async (t) => {
  const folder = await createFolder(t, LOCAL);
  assert.deepEqual(paste(folder.created), ["init", "healthy"]);
  assert.deepEqual(paste(folder.created, { failing: "init" }), ["init"]);
  const ended = await folder.update();
  assert.equal(paste(ended, { input: "\n\n\n" }).length, 4);
  assert.equal(paste(ended, { input: "\n" }).length, 2, "each node must be stopped by hand first");
  assert.equal(paste(ended, { input: "\n\n\n", failing: "status" }).length, 1);
});
