import assert from "node:assert/strict";
import { join } from "node:path";
import { QuorateClient } from "@quorate/client/lib";
import { checkSystemdSupport } from "./debian-root.ts";
import { guideBlocks } from "./guide.ts";
import { Hosts } from "./hosts.ts";
import { report, ROOT, Terminal } from "./terminal.ts";
import { WRITE_TIMEOUT_MS, Writer } from "./writer.ts";

/**
 * Sections that are tested elsewhere: manual-hosts.slow.test.ts runs the appendix, the proof
 * `systemd` the steps on disks, and the proofs `compose` and `archiver` their sections. The steps
 * for a custom state machine need a user's own project, and the last three sections need the
 * previous release.
 */
const NOT_RUN = new Set([
  "Compose",
  "A data disk",
  "Deploy your own state machine",
  "Run the archiver",
  "Restore its archive",
  "Empty a data directory",
  "Appendix: without auto-join",
  "Upgrade the archiver",
]);

/** Simulates a reader of the guide, who runs each of its command blocks once. */
class Operator {
  readonly terminal: Terminal;
  readonly #blocks = guideBlocks();

  constructor(terminal: Terminal) {
    this.terminal = terminal;
  }

  /** Runs the next block under a heading. */
  runNextBlock(heading: string): Promise<string> {
    const block = this.#blocks.get(heading)?.shift();
    assert.ok(block !== undefined, `the guide has no more commands under "${heading}"`);
    return this.terminal.type(block);
  }

  /** The headings with blocks that were not run. */
  get skipped(): string[] {
    return [...this.#blocks].flatMap(([heading, left]) => (left.length > 0 ? heading : []));
  }

  /** Checks the members, given as `NAME@LAST` for the address 10.0.0.LAST. */
  async assertMembers(expected: RegExp): Promise<void> {
    const printed = await this.terminal.type("quorate member list");
    const members = [...printed.matchAll(/^(\S+)\t10\.0\.0\.(\d+):7001\t(?!leaving)/gmu)];
    assert.match(members.map(([, id, last]) => `${id}@${last}`).join(" "), expected, printed);
  }

  /** The process id of each host's node. */
  async pids(): Promise<string[]> {
    const lines =
      "for host in 10.0.0.{1..5}; do ssh root@$host systemctl show quorate -p MainPID --value; done";
    return (await this.terminal.type(lines)).trim().split("\n");
  }
}

export async function proveGuide(folder: string): Promise<void> {
  const why = checkSystemdSupport();
  if (why !== null) report("skipped", `${why}. A script stands in for systemctl`);
  const hosts = await Hosts.create(join(folder, "hosts"), 5, why === null);
  if (typeof hosts === "string") return report("skipped", hosts);
  await using _ = hosts;
  const operator = new Operator(new Terminal(folder, hosts.variables));
  const { terminal } = operator;
  await terminal.type(`npm pack "${ROOT}" --ignore-scripts --update-notifier=false`);
  await operator.runNextBlock("Three hosts");
  await operator.runNextBlock("Three hosts");
  await operator.runNextBlock("Three hosts");
  await operator.assertMembers(/^n1@1 n2@2 n3@3$/u);
  await operator.runNextBlock("Give an application access");
  assert.notEqual((await terminal.try("quorate --credentials shop.creds get other")).code, 0);
  await operator.runNextBlock("Change a setting");
  report("ok", "three hosts are set up, and an application has access to its prefix only");
  const credentials = join(terminal.folder, "shop.creds");
  await using writer = new Writer(new QuorateClient({ credentials, timeoutMs: WRITE_TIMEOUT_MS }));
  await operate(operator, writer, hosts);
  assert.deepEqual(new Set(operator.skipped), NOT_RUN, "the guide has commands that were not run");
}

async function operate(operator: Operator, writer: Writer, hosts: Hosts): Promise<void> {
  const { terminal } = operator;
  await writer.during("two hosts are added", async () => {
    await operator.runNextBlock("Add a member");
    await operator.assertMembers(/^n1@1 n2@2 n3@3 n4\.\w{6}@4 n5\.\w{6}@5$/u);
  });
  await writer.during("rolling restart and upgrade", async () => {
    const before = await operator.pids();
    await operator.runNextBlock("Restart or upgrade");
    const after = await operator.pids();
    assert.equal(after.filter((pid, at) => pid !== before[at]).length, 5);
  });
  await writer.during("the key is rotated, and the old one retired", async () => {
    await terminal.type("cp prod/cluster.key old.key; cp shop.creds old.creds");
    await operator.runNextBlock("Rotate the key");
    await operator.runNextBlock("Rotate the key");
    for (const old of ["old.key", "old.creds"]) {
      const { stderr } = await terminal.try(`quorate --credentials ${old} get shop/motto`);
      assert.match(stderr, /certificate/u, `${old} still works`);
    }
  });
  await writer.during("a host is wiped, and replaced", async () => {
    await hosts.install(3);
    await operator.runNextBlock("Replace a member");
    await operator.assertMembers(/^n1@1 n2@2 n3\.\w{6}@3 n4\S+ n5\S+$/u);
  });
  await writer.during("two hosts change their addresses", async () => {
    await hosts.changeAddress(2, 12);
    await hosts.changeAddress(4, 14);
    await operator.runNextBlock("Change addresses");
    await operator.assertMembers(/^n1@1 n2@12 n3\S+@3 n4\S+@14 n5\S+@5$/u);
  });
  await writer.during("a host is removed", async () => {
    await operator.runNextBlock("Remove a member");
    await operator.assertMembers(/^n1@1 n2@12 n3\S+@3 n4\S+@14$/u);
  });
}
