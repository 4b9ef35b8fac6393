import assert from "node:assert/strict";
import { defineStateMachine, RefusalError } from "@quorate/client/lib";
import { z } from "zod";
import { test } from "../applications/scene.ts";

const jobQueue = defineStateMachine({ waiting: [] as number[] })
  .command("add", z.object({ job: z.number() }), ({ waiting }, { job }) => {
    if (waiting.includes(job)) throw new RefusalError("duplicate", `${job} is waiting`);
    return waiting.push(job);
  })
  .command("take", ({ waiting }) => waiting.shift())
  .query("next", ({ waiting }) => waiting[0]);

test("job queue state machine: with 50 waiting workers, each job is taken exactly once despite a leader crash", async (scene) => {
  const cluster = await scene.cluster({ createApplication: jobQueue });
  const connect = (name: string) =>
    scene
      .program(name, { endpoints: cluster.endpoints, timeoutMs: 30_000 })
      .client.application<typeof jobQueue>();
  const jobs = Array.from({ length: 50 }, (_, job) => job);
  const taken: number[] = [];
  await scene.runFor(2000);
  const before = cluster.leader?.view()?.commitIndex;
  assert.ok(before !== undefined);
  // A simulated node accepts few connections, so ten workers share each client.
  const clients = ["a", "b", "c", "d", "e"].map(connect);
  const queues = clients.flatMap((queue) => Array.from({ length: 10 }, () => queue));
  const workers = queues.map(async (queue) => {
    let job: number | undefined;
    while (job === undefined) {
      await queue.query("next", undefined, { waitMs: Infinity });
      job = await queue.apply("take");
    }
    taken.push(job);
  });
  await scene.runFor(10_000);
  assert.equal(cluster.leader?.view()?.commitIndex, before);

  const producer = connect("producer");
  const add = (some: number[]) => Promise.all(some.map((job) => producer.apply("add", { job })));
  const first = add(jobs.slice(0, 25));
  assert.ok(await scene.runUntil(() => taken.length > 0, 10_000));
  assert.ok(cluster.leader !== null);
  cluster.leader.crash(false);
  await scene.until(Promise.all([first, add(jobs.slice(25)), ...workers]), 60_000);
  assert.deepEqual(
    taken.toSorted((a, b) => a - b),
    jobs,
  );
});

test("job queue state machine: a refused or invalid call fails without affecting later calls", async (scene) => {
  const cluster = await scene.cluster({ createApplication: jobQueue });
  const { client } = scene.program("producer", { endpoints: cluster.endpoints });
  const queue = client.application<typeof jobQueue>();
  const invalid = { code: "invalid", outcome: "notApplied" };
  assert.equal(await scene.until(queue.query("next")), null);
  assert.equal(await scene.until(queue.apply("add", { job: 7 })), 1);
  await assert.rejects(scene.until(queue.apply("add", { job: 7 })), {
    ...invalid,
    refusal: "duplicate",
    message: "7 is waiting",
  });
  // @ts-expect-error -- A job is a number.
  await assert.rejects(scene.until(queue.apply("add", { job: "8" })), invalid);
  // @ts-expect-error -- It is a command.
  await assert.rejects(scene.until(queue.query("take")), invalid);
  assert.equal(await scene.until(queue.query("next")), 7);
  const log = await scene.until(client.inspect(cluster.leader?.address ?? "").log(20));
  assert.deepEqual(
    log
      .filter(({ kind }) => kind === "application")
      .map(({ text, outcome }) => `${text} ${outcome}`),
    [
      "apply add { job: 7 } applied",
      "apply add { job: 7 } refused",
      "apply add { job: '8' } failed",
    ],
  );
});

test("job queue state machine: when a call fails, the error's stack trace includes the caller", async (scene) => {
  const cluster = await scene.cluster({ createApplication: jobQueue });
  const { client } = scene.program("producer", { endpoints: cluster.endpoints });
  const queue = client.application();
  const options = { timeoutMs: null, signal: undefined };
  const calls = [
    () => queue.apply("absent", undefined, options),
    () => queue.query("absent", undefined, { ...options, waitMs: null }),
  ];
  const check = async (message: RegExp) => {
    for (const call of calls) {
      const namedCaller = async () => void (await call());
      await assert.rejects(scene.until(namedCaller(), 60_000), { message, stack: /namedCaller/u });
    }
  };
  await check(/unknown/u);
  for (let crashed = 0; crashed < 2; crashed += 1) {
    assert.ok(await scene.runUntil(() => cluster.leader !== null, 10_000));
    cluster.leader?.crash(false);
  }
  calls.push(() => client.query("next", { ...options, waitMs: null, consistency: null }));
  await check(/leader|time/u);
});
