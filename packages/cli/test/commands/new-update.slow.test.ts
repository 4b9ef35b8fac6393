import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { SeededRandom } from "@quorate/wire/random";
import { computeChecksum, recordedChecksum } from "../../src/deploy/checksum-line.ts";
import { type Ended, runHere, TODAY } from "../system/run-here.ts";

type Files = Record<string, string>;
type PlatformName = "hosts" | "compose" | "kubernetes";

interface NewResult {
  readonly files: readonly { path: string; outcome: string; newPath?: string }[];
  readonly warnings: readonly string[];
  readonly next: readonly string[];
}

const PLATFORMS = ["hosts", "compose", "kubernetes"] as const;
const HOSTS = ["a.example", "2001:db8::1", "x=b.example:7001", "y=b.example:7081", "c", "d"];
const MAIN_FILE = {
  hosts: "quorate.service",
  compose: "compose.yaml",
  kubernetes: "kubernetes.yaml",
};

/** The image's name is stored only in the manifest, so it is lost if the manifest is deleted. */
function imageArguments(platform: PlatformName): string[] {
  return platform === "kubernetes" ? ["--image", "registry.example/quorate:a"] : [];
}

function nodeArguments(platform: PlatformName, count: number): string[] {
  return platform === "hosts" ? HOSTS.slice(0, count) : ["-n", String(count)];
}

/** The folder of cluster "prod". The real npm needs seconds to pack, so a script takes its place. */
class Folder {
  readonly path: string;
  readonly #npm: string;

  constructor(t: TestContext) {
    const root = temporaryFolder(t);
    this.path = join(root, "prod");
    this.#npm = join(root, "npm");
    this.setNpm("works");
  }

  /** An unedited folder whose texts an earlier release wrote. A container cluster has five nodes. */
  static async outdated(t: TestContext, platform: PlatformName): Promise<Folder> {
    const folder = new Folder(t);
    const flags = {
      hosts: nodeArguments(platform, 4),
      compose: ["--compose", "-n", "5"],
      kubernetes: ["--kubernetes", "-n", "5", "--namespace", "shop", ...imageArguments(platform)],
    };
    await folder.succeed(...flags[platform]);
    for (const [path, text] of Object.entries(folder.files())) {
      const checksum = recordedChecksum(text);
      if (checksum === null) continue;
      const earlier = `${text}# of an earlier release\n`;
      folder.write(path, earlier.replace(checksum, computeChecksum(earlier)));
    }
    return folder;
  }

  setNpm(state: "works" | "fails"): void {
    const pack = 'for word; do case $word in --pack-d*) : >"${word#*=}/q.tgz";; esac; done';
    fs.writeFileSync(this.#npm, `#!/bin/sh\n${state === "works" ? pack : "exit 1"}\n`, {
      mode: 0o755,
    });
  }

  async run(...args: string[]): Promise<Ended> {
    const around = { environment: {}, commandPrefix: "quorate", scriptPath: "quorate" };
    const { PATH } = process.env;
    process.env["PATH"] = `${dirname(this.#npm)}${delimiter}${PATH}`;
    try {
      return await runHere(TODAY, ["new", "prod", "--dir", this.path, ...args], around);
    } finally {
      process.env["PATH"] = PATH;
    }
  }

  async succeed(...args: string[]): Promise<NewResult> {
    const { code, stdout, stderr } = await this.run("-o", "json", ...args);
    assert.equal(code, 0, stdout + stderr);
    return JSON.parse(stdout.replaceAll(this.path, "prod")) as NewResult;
  }

  /** Without the key and what is made from it, the tarball, and the copies of other files. */
  files(): Files {
    const paths = fs
      .readdirSync(this.path, { recursive: true, encoding: "utf8" })
      .filter((path) => fs.statSync(join(this.path, path)).isFile())
      .filter((path) => !/^cluster\.|\.(?:old|new|tgz)$/u.test(path));
    return Object.fromEntries(paths.toSorted().map((path) => [path, this.read(path)]));
  }

  read(path: string): string {
    return fs.readFileSync(join(this.path, path), "utf8");
  }

  write(path: string, text: string): void {
    fs.mkdirSync(dirname(join(this.path, path)), { recursive: true });
    fs.writeFileSync(join(this.path, path), text);
  }

  edit(path: string, from: string | RegExp, to: string): void {
    assert.notEqual(this.read(path).replace(from, to), this.read(path));
    this.write(path, this.read(path).replace(from, to));
  }

  takeNewText(path: string): void {
    fs.renameSync(join(this.path, `${path}.new`), join(this.path, path));
  }
}

function fromWindows(text: string): string {
  return `\uFEFF${plain(text).replaceAll("\n", "\r\n")}`;
}

function plain(text: string): string {
  return text.replaceAll(/[\uFEFF\r]/gu, "");
}

test("quorate new --update: replaces unedited files of an earlier release, even if they have a BOM and CRLF line ends", async (t) => {
  for (const platform of PLATFORMS) {
    const folder = await Folder.outdated(t, platform);
    const outdated = Object.keys(folder.files()).filter((path) =>
      folder.read(path).includes("an earlier release"),
    );
    for (const [path, text] of Object.entries(folder.files())) {
      folder.write(path, fromWindows(text));
    }
    const { files } = await folder.succeed("--update");
    const outcomes = files.filter(({ path }) => outdated.includes(path));
    assert.deepEqual(new Set(outcomes.map(({ outcome }) => outcome)), new Set(["replaced"]));
  }
});

test("quorate new --update: a generated file without a checksum counts as edited", async (t) => {
  const folder = await Folder.outdated(t, "hosts");
  folder.edit("quorate.service", /.*Checksum.*\n/u, "");
  const before = folder.read("quorate.service");
  assert.match((await folder.run("--update")).stderr, /quorate\.service\.new/u);
  assert.equal(folder.read("quorate.service"), before);
});

test("quorate new --update: keeps a user-edited file of an earlier release, and writes the update to a .new file", async (t) => {
  for (const [platform, path, from, to, code] of [
    ["hosts", "quorate.service", "LISTEN=7081", "LISTEN=9100", 0],
    ["hosts", "quorate-x.service", "--data-dir /var/lib", "--data-dir /mnt", 0],
    ["hosts", "monitoring/prometheus.yml", "a.example:7081", "a.example:9100", 0],
    ["hosts", "monitoring/alerts.yml", "severity: warning", "severity: page", 0],
    ["compose", "image/Dockerfile", "-slim", "-bookworm", 0],
    ["compose", "compose.yaml", /user: ".*"/u, 'user: "77777:0"', 9],
    ["kubernetes", "kubernetes.yaml", "memory: 1Gi", "memory: 4Gi", 9],
    ["kubernetes", "kubernetes.yaml", '"secure"', '"log-level": "warn",\n      "secure"', 9],
  ] as const) {
    const folder = await Folder.outdated(t, platform);
    folder.edit(path, from, to);
    const edited = folder.read(path);
    const ended = await folder.run("--update");
    assert.deepEqual([ended.code, folder.read(path)], [code, edited], path);
    assert.ok(ended.stderr.includes(`${path}.new`), ended.stderr);
    assert.ok(!folder.read(`${path}.new`).includes(to));
  }
});

test("quorate new --update: prints the next steps once the user has resolved a file conflict", async (t) => {
  const folder = await Folder.outdated(t, "kubernetes");
  folder.edit("kubernetes.yaml", "10Gi", "77Gi");
  const change = ["--update", "-n", "3", "--image", "registry.example/quorate:b"];
  assert.equal((await folder.run(...change)).code, 9);
  folder.edit("kubernetes.yaml.new", /$/u, "# merged\n");
  assert.equal((await folder.run(...change)).code, 9);
  folder.takeNewText("kubernetes.yaml");
  const { next, warnings } = await folder.succeed(...change);
  assert.match(folder.read("kubernetes.yaml"), /namespace: "shop".*quorate:b.*# merged/su);
  assert.match(next.join(), /member remove prod-4.*docker push registry\.example\/quorate:b/u);
  assert.doesNotMatch(warnings.join(), /edited|keep the image/u);
  assert.match((await folder.succeed("--update")).warnings.join(), /keep the image .*quorate:b/u);
  fs.rmSync(join(folder.path, "kubernetes.yaml"));
  assert.match((await folder.run("--update")).stderr, /is missing.*--image/su);
});

test("quorate new --update: reports a conflict when a command-line flag contradicts the user's edit to a generated file", async (t) => {
  for (const [platform, from, to, flags] of [
    ["kubernetes", /image: ".*"/u, "image: other", imageArguments("kubernetes")],
    ["kubernetes", "replicas: 3", "replicas: 5", ["-n", "3"]],
    ["kubernetes", '"etcd-listen": 2379', '"log-level": "warn"', ["--etcd"]],
    ["compose", /^ {2}n3:\n(?: {4}.*\n)+/mu, "", ["-n", "3"]],
  ] as const) {
    const [folder, path] = [new Folder(t), MAIN_FILE[platform]];
    await folder.succeed(`--${platform}`, "--etcd", ...imageArguments(platform));
    folder.edit(path, /$/u, "# mine\n");
    await folder.succeed("--update", ...flags);
    folder.edit(path, from, to);
    assert.equal((await folder.run("--update", ...flags)).code, 9, flags.join(" "));
    folder.takeNewText(path);
    await folder.succeed("--update", ...flags);
  }
});

test("quorate new --update: warns when the --image or -n flag may have no effect", async (t) => {
  const folder = new Folder(t);
  await folder.succeed("--kubernetes", "--image", "q:a");
  const warnings = async (image: string): Promise<string> =>
    (await folder.succeed("--update", "-n", "3", "--image", image)).warnings.join();
  assert.match(await warnings("q:a"), /already had the image q:a/u);
  assert.equal(await warnings("q:b"), "");
  const overrides = "images: [{ name: q, newTag: a }]\nreplicas: [{ name: prod, count: 5 }]\n";
  folder.edit("kustomization.yaml", /$/u, overrides);
  assert.match(await warnings("q:c"), /overrides --image.*overrides -n/u);
});

test("quorate new --kubernetes: the printed update steps list manual actions first and rollout.sh last", async (t) => {
  const folder = new Folder(t);
  const { stdout } = await folder.run("--kubernetes");
  assert.match(stdout, /storage class.*load quorate:.*\nNext:\n[^#]*$/su);
  assert.equal((await folder.succeed("--update")).next.at(-1), "sh prod/rollout.sh");
});

test("quorate new --update: rerunning a failed update gives the same files and steps as a clean run", async (t) => {
  const whole = await Folder.outdated(t, "compose");
  const { next } = await whole.succeed("--update", "-n", "3");
  const folder = await Folder.outdated(t, "compose");
  folder.setNpm("fails");
  assert.equal((await folder.run("--update", "-n", "3")).code, 1);
  folder.setNpm("works");
  assert.deepEqual((await folder.succeed("--update", "-n", "3")).next, next);
  assert.deepEqual(folder.files(), whole.files());
});

test("quorate new: the package tarball is replaced only with --update, and a copy of the old tarball is kept", async (t) => {
  const folder = new Folder(t);
  await folder.succeed("--compose");
  folder.write("image/quorate.tgz", "previous");
  await folder.succeed("--compose");
  assert.equal(folder.read("image/quorate.tgz"), "previous");
  for (const run of ["first", "repeated"]) {
    const { stdout } = await folder.run("--update", "-n", "5");
    assert.match(stdout, /the previous one is image\/quorate\.tgz\.old/u, run);
    const packages = ["image/quorate.tgz", "image/quorate.tgz.old"].map((path) =>
      folder.read(path),
    );
    assert.deepEqual(packages, ["", "previous"], run);
  }
});

test("quorate new --compose: sets a memory limit only for a new cluster, and keeps a limit that the user set", async (t) => {
  const folder = new Folder(t);
  assert.deepEqual((await folder.succeed("--compose")).warnings, []);
  assert.match(folder.read("compose.yaml"), /mem_limit: \$\{NODE_MEMORY_LIMIT:-0\}.*max-size/su);
  // podman 4.3 splits the arguments of a health check at spaces.
  assert.match(folder.read("compose.yaml"), /test: \[CMD(?:, \S+)+\]$/mu);
  folder.edit(".env", "NODE_MEMORY_LIMIT=1g", "NODE_MEMORY_LIMIT=4g");
  assert.deepEqual((await folder.succeed("--update", "-n", "5")).warnings, []);
  assert.match(folder.read(".env"), /=4g$/mu);
  const existing = await Folder.outdated(t, "compose");
  fs.rmSync(join(existing.path, ".env"));
  assert.match((await existing.succeed("--update")).warnings.join(), /no memory limit/u);
  assert.match(existing.read(".env"), /^NODE_MEMORY_LIMIT=0$/mu);
});

/** Pastes the printed steps into a shell, in which `docker` lists `members` and fails at `failing`. */
function dockerCalls({ stdout }: Ended, members: string, failing = "none"): string[] {
  const script = `docker() { shift 3; echo "$*" >&2; printf '%s\\tvoter\\n' ${members}; [[ $* != *"${failing}"* ]]; }
    ${/^ +\($.*^ +\)$/msu.exec(stdout)?.[0]}`;
  return spawnSync("bash", ["-c", script], { encoding: "utf8" }).stderr.trimEnd().split("\n");
}

test("quorate new --update: Compose restarts one node at a time, and stops at the first failure", async (t) => {
  const folder = new Folder(t);
  await folder.succeed("--compose");
  const ended = await folder.run("--update");
  const calls = (failing?: string): string =>
    dockerCalls(ended, "n1", failing)
      .flatMap((call) => /healthy|(?<=--force-recreate --no-deps ).*/u.exec(call) ?? [])
      .join(" ");
  assert.equal(calls(), "healthy n1 healthy n2 healthy n3 healthy");
  assert.equal(calls("--no-deps n2"), "healthy n1 healthy n2");
  assert.equal(calls("status"), "healthy");
  assert.match(dockerCalls(ended, "n1").join(), /^build quorate,.*,run --rm quorate status/u);
  assert.doesNotMatch(ended.stdout, /exec n1 quorate status/u);
});

test("quorate new --update: the steps to shrink a Compose cluster remove members before stopping them", async (t) => {
  const ended = await (await Folder.outdated(t, "compose")).run("--update", "-n", "3");
  const calls = (members: string, failing?: string): string[] =>
    dockerCalls(ended, members, failing).flatMap((call) => /remove n\d|^up/u.exec(call) ?? []);
  assert.deepEqual(calls("n1 n4.0a1b2c n5"), ["remove n4", "remove n5", "up"]);
  assert.deepEqual(calls("n1 n40 n5"), ["remove n5", "up"]);
  assert.deepEqual(calls("n4 n5", "member list"), []);
  assert.deepEqual(calls("n4 n5", "remove n4"), ["remove n4"]);
});

/** Edits, deletes or re-encodes a file. `edited` holds the paths whose text is the user's. */
function changeRandomFile(folder: Folder, edited: Set<string>, random: SeededRandom): void {
  const path = random.pick(Object.keys(folder.files()));
  const action = random.pick(["edit", "edit", "checkout", "delete"]);
  if (action === "checkout") {
    folder.write(path, fromWindows(folder.read(path)));
  } else if (path === "quorate.json") {
    folder.edit(path, "{", `{ "setting-${random.below(1e9)}": 1,`);
  } else if (action === "edit") {
    folder.write(path, `${folder.read(path)}# mine\n`);
    edited.add(path);
  } else {
    fs.rmSync(join(folder.path, path));
    edited.delete(path);
  }
}

/** What `--update` writes for the same settings in a folder that nobody has edited. */
async function uneditedFiles(
  t: TestContext,
  folder: Folder,
  paths: string[],
  flags: string[],
): Promise<Files> {
  const twin = new Folder(t);
  fs.cpSync(folder.path, twin.path, { recursive: true });
  for (const path of paths) fs.rmSync(join(twin.path, path));
  await twin.succeed("--update", ...flags);
  return twin.files();
}

async function editAndUpdate(t: TestContext, platform: PlatformName, seed: number): Promise<void> {
  const random = new SeededRandom(`${platform} ${seed}`);
  const folder = await Folder.outdated(t, platform);
  const edited = new Set<string>();
  for (let round = 0; round < 4; round += 1) {
    for (let left = random.between(0, 3); left > 0; left -= 1) {
      changeRandomFile(folder, edited, random);
    }
    const count = random.between(4, 6);
    const change = ["--update", ...nodeArguments(platform, count), ...imageArguments(platform)];
    const before = folder.files();
    const { code, stdout, stderr } = await folder.run(...change);
    for (const path of edited) assert.equal(folder.read(path), before[path], path);
    if (code !== 0) {
      assert.deepEqual([code, stdout, folder.files()], [9, "", before], stderr);
      for (const path of [...edited].filter((one) => stderr.includes(`/${one}.new`))) {
        folder.takeNewText(path);
        edited.delete(path);
      }
      await folder.succeed(...change);
    }
    const after = folder.files();
    const settings = (files: Files): Files =>
      JSON.parse(plain(files["quorate.json"] ?? "")) as Files;
    const nodes = settings(after)["initial-cluster"] ?? {};
    assert.deepEqual(settings(after), { ...settings(before), "initial-cluster": nodes });
    assert.equal(Object.keys(nodes).length, count);

    const again = await folder.succeed("--update");
    assert.deepEqual(folder.files(), after, "a second run changes nothing");
    const generated = again.files
      .map(({ path }) => path)
      .filter((path) => after[path]?.includes("Checksum") === true)
      .filter((path) => path !== "quorate.json");
    const expected = await uneditedFiles(t, folder, generated, imageArguments(platform));
    for (const path of generated) {
      const isReported = again.files.some(({ newPath }) => newPath === `${path}.new`);
      assert.ok(
        !isReported || (edited.has(path) && (platform === "hosts" || path !== MAIN_FILE[platform])),
      );
      const current = plain(folder.read(isReported ? `${path}.new` : path));
      assert.equal(current.replaceAll("# mine\n", ""), expected[path], path);
    }
  }
}

for (const platform of PLATFORMS) {
  test(`quorate new --update: regenerates the files without losing the user's edits, in a randomized test (${platform})`, async (t) => {
    for (let seed = 1; seed <= 3; seed += 1) await editAndUpdate(t, platform, seed);
  });
}

test("quorate new --update: adds the archiver's files to a folder that lacks them, without starting the archiver", async (t) => {
  const places = {
    hosts: "archiver/quorate-archiver.service",
    compose: "compose.yaml",
    kubernetes: "archiver/kubernetes.yaml",
  };
  for (const platform of PLATFORMS) {
    const folder = await Folder.outdated(t, platform);
    fs.rmSync(join(folder.path, "archiver"), { recursive: true });
    const { next } = await folder.succeed("--update");
    assert.match(
      folder.read(places[platform]),
      /quorate archive .* --credentials \S+\/archiver\.creds/u,
    );
    assert.match(folder.read("archiver/.gitignore"), /^archiver\.env$/mu);
    assert.doesNotMatch(
      next.join("\n") + (folder.files()["kustomization.yaml"] ?? "").replaceAll(/#.*/gu, ""),
      /archiver/u,
    );
    folder.edit("monitoring/archiver.yml", "# targets", "targets");
    await folder.succeed("--update", ...imageArguments(platform));
    assert.match(folder.read("monitoring/archiver.yml"), /^ {2}targets: \["\S+:9380"\]$/mu);
    if (platform === "kubernetes") assert.match(folder.read(places[platform]), /quorate:a"/u);
  }
});
