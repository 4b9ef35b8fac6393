import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { until } from "@quorate/testkit/eventually";
import { killOnExit } from "@quorate/testkit/process-exit";
import { installPackage } from "./installed-package.ts";
import { LocalQuorate } from "./local-quorate.ts";
import { REPOSITORY } from "./manual.ts";

const installed = installPackage();

interface Instance {
  readonly child: ChildProcess;
  readonly url: string;
}

interface Answer {
  readonly greeting: string;
  readonly isCurrent: boolean;
  readonly peers: readonly string[];
  readonly leads: boolean;
}

async function ask({ url }: Instance): Promise<Answer> {
  // A stalled test could otherwise reuse a connection just as the service closes it.
  const response = await fetch(url, { headers: { connection: "close" } });
  return (await response.json()) as Answer;
}

test("the greeter example service survives a leader kill, a cluster restart and its own restart", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up();
  const endpoints = [0, 1, 2].map((offset) => `127.0.0.1:${quorate.basePort + offset}`);
  const program = join(installed.project, "greeter.ts");
  copyFileSync(join(REPOSITORY, "docs/examples/greeter/server.ts"), program);
  const instances = new Map<string, Instance>();

  const start = async (id: string): Promise<Instance> => {
    const child = spawn(process.execPath, [program, id, ...endpoints], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    killOnExit(child);
    context.after(() => child.kill("SIGKILL"));
    for await (const line of createInterface(child.stdout)) {
      const instance = { child, url: line.slice(line.indexOf("http")) };
      instances.set(id, instance);
      return instance;
    }
    return assert.fail(`${id} ended before it listened`);
  };
  /** A new setting reaches every instance, each is registered and knows the others, and one leads. */
  const requireWorking = async (greeting: string): Promise<void> => {
    await until(
      "a put",
      async () => (await quorate.run(["put", "greeter/greeting", greeting])).code === 0,
    );
    const wanted = { greeting, isCurrent: true, peers: [...instances.keys()] };
    const keys = [...instances].map(([id, { url }]) => `services/greeter/${id}\n${url}\n`).join("");
    await until(
      `the service to work ${greeting}`,
      async () => {
        const answers = await Promise.all([...instances.values()].map(ask));
        return (
          answers.every((answer) =>
            isDeepStrictEqual(answer, { ...wanted, leads: answer.leads }),
          ) &&
          answers.filter(({ leads }) => leads).length === 1 &&
          (await quorate.run(["get", "services/", "--prefix"])).stdout === keys
        );
      },
      200,
    );
  };

  const [first, second] = [await start("a"), await start("b")];
  await requireWorking("at first");

  await until("a leader to kill", async () => (await quorate.run(["kill", "leader"])).code === 0);
  await requireWorking("after a leader kill");

  for (const run of quorate.livingProcesses()) quorate.signalNoted(run);
  await until(
    "both to notice the outage, and keep answering",
    async () => {
      const answers = await Promise.all([first, second].map(ask));
      for (const { greeting } of answers) assert.equal(greeting, "after a leader kill");
      return answers.every(({ isCurrent, leads }) => !isCurrent && !leads);
    },
    200,
  );
  await until("the nodes to end", () => quorate.livingProcesses().length === 0);
  await quorate.succeed("up");
  await requireWorking("after a restart of the cluster");

  for (const { child } of [first, second]) child.kill("SIGKILL");
  await start("a");
  const { child } = await start("b");
  await requireWorking("after its own restart");

  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "exit"), [0, null]);
  instances.delete("b");
  await requireWorking("after one has left");
});
