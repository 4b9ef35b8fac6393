import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell, type Running } from "./manual-shell.ts";
import { blocksOf, onLoopback, shellExamplesOf } from "./manual.ts";

const PAGE = "docs/guides/members.md#Appendix: without auto-join";

interface Settings {
  readonly "initial-cluster": Readonly<Record<string, string>>;
}

/** The page's hosts, as daemons on this machine that each have the page's configuration file. */
class Hosts {
  readonly #shell: ManualShell;
  readonly #basePort: number;
  readonly #settings = JSON.parse(blocksOf(PAGE, "json")[0] ?? "") as Settings;
  readonly #daemons = new Map<string, Running>();

  constructor(shell: ManualShell, basePort: number) {
    this.#shell = shell;
    this.#basePort = basePort;
  }

  get founders(): Readonly<Record<string, string>> {
    return this.#settings["initial-cluster"];
  }

  /** Types a `quorated` command on one host, after stopping the daemon that runs there. */
  async start(command: string, name: string, address: string): Promise<void> {
    await this.stop(name);
    const file = join(this.#shell.folder, `${name}.json`);
    const settings = {
      ...this.#settings,
      name,
      "data-dir": join(this.#shell.folder, name),
      "initial-cluster": { ...this.founders, [name]: address },
    };
    writeFileSync(file, onLoopback(JSON.stringify(settings), this.#basePort));
    const daemon = this.#shell.start(command.replace("/etc/quorate.json", file));
    this.#daemons.set(name, daemon);
    await daemon.printed;
  }

  async stop(name: string): Promise<void> {
    const ended = await this.#daemons.get(name)?.stop("SIGTERM");
    this.#daemons.delete(name);
    assert.equal(ended?.code ?? 0, 0, `${name}: ${ended?.stdout}${ended?.stderr}`);
  }

  async stopAll(): Promise<void> {
    await Promise.all(Array.from(this.#daemons.keys(), (name) => this.stop(name)));
  }
}

// A directory is bootstrapped once and a name is used once, so each command is repeated, not the page.
test(`${PAGE}: the commands start, grow and repair a cluster, and are safe to repeat`, async (context) => {
  const quorate = await LocalQuorate.prepare(context, 9);
  const shell = new ManualShell(context, quorate);
  const hosts = new Hosts(shell, quorate.basePort);
  const type = async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await shell.run(command);
    assert.equal(code, 0, `${command}\n${stdout}${stderr}`);
    return stdout;
  };
  // A replaced member is listed as leaving for a moment after the command has returned.
  const members = async (): Promise<string[]> =>
    (await type("quorate member list")).match(/^\S+\t\S+\t(?!leaving)/gmu) ??
    assert.fail("no members");
  const repeatChange = async (command: string): Promise<void> => {
    const before = await members();
    const { code, stderr } = await shell.run(command);
    if (code !== 0) assert.match(stderr, /already|(?:no|not a) member/u, command);
    assert.deepEqual(await members(), before, command);
  };
  const commands = shellExamplesOf(PAGE).map(({ command }) => command);
  for (const [at, command] of commands.entries()) {
    if (!command.startsWith("quorated")) {
      const lost = /member replace (\S+)/u.exec(command)?.[1];
      if (lost !== undefined) await hosts.stop(lost);
      await type(command);
      await (/member (?!list)/u.test(command) ? repeatChange(command) : type(command));
    } else if (command.includes("--join")) {
      // The next command adds it, and ends with its name and address.
      const [name = "", address = ""] = commands[at + 1]?.split(" ").slice(-2) ?? [];
      await hosts.start(command, name, address);
    } else {
      const founders = Object.entries(hosts.founders);
      await Promise.all(founders.map(([name, address]) => hosts.start(command, name, address)));
      await type(
        `quorate status --wait healthy --endpoints ${Object.values(hosts.founders).join()}`,
      );
    }
  }
  await type("quorate status --wait healthy");
  await hosts.stopAll();
});
