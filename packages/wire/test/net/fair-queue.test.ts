import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { FairQueue } from "../../src/net/fair-queue.ts";

interface Job {
  readonly id: number;
  readonly owner: string | undefined;
}

const OWNERS = ["a", "b", "c", undefined];
const JOBS: Job[] = Array.from({ length: 16 }, (_, id) => ({ id, owner: OWNERS[id % 4] }));
const RUNS = { seed: 1, numRuns: 300 };
const anyJob = fc.constantFrom(...JOBS);
const keyOf = (job: Job): unknown => job.owner ?? job;
const unscheduled = (): FairQueue<Job> => new FairQueue({ soon: () => assert.fail() }, assert.fail);

test("FairQueue: random operations match a round-robin reference model", async () => {
  const kinds = fc.constantFrom("add", "add", "add", "take", "takeReady", "drop");
  const property = fc.property(fc.array(fc.tuple(kinds, anyJob), { minLength: 60 }), (steps) => {
    const queue = unscheduled();
    let waiting: Job[] = [];
    let line: unknown[] = [];
    const jobsOf = (key: unknown): Job[] => waiting.filter((job) => keyOf(job) === key);
    for (const [kind, job] of steps) {
      let gone: Job | undefined;
      if (kind === "add") {
        queue.add(job, job.owner);
        if (!waiting.includes(job)) waiting.push(job);
        if (!line.includes(keyOf(job))) line.push(keyOf(job));
      } else if (kind !== "drop") {
        const isReady = ({ id }: Job): boolean => kind === "take" || id >= job.id;
        [gone] = queue.take(isReady);
        assert.equal(gone, line.flatMap((key) => jobsOf(key).slice(0, 1)).find(isReady));
        if (gone !== undefined) line.push(...line.splice(line.indexOf(keyOf(gone)), 1));
      } else if (job.owner === undefined) {
        queue.remove(job);
        gone = job;
      } else {
        const lists = [job.owner, ...line.filter((key) => typeof key === "string")].map(jobsOf);
        gone = queue.shed(job.owner);
        assert.equal(gone, lists.toSorted((a, b) => b.length - a.length)[0]?.at(-1));
      }
      waiting = waiting.filter((other) => other !== gone);
      line = line.filter((key) => jobsOf(key).length > 0);
      assert.equal(queue.size, waiting.length);
    }
  });
  await fc.assert(property, RUNS);
});

test("FairQueue: when every job is requeued after running, each job owner gets exactly one turn per round", async () => {
  const property = fc.property(fc.array(anyJob, { minLength: 1 }), (jobs) => {
    const queue = unscheduled();
    for (const job of jobs) queue.add(job, job.owner);
    const cycle = [...new Set(jobs.map(keyOf))];
    const served: unknown[] = [];
    for (const job of queue.take()) {
      queue.add(job, job.owner);
      if (served.push(keyOf(job)) === 3 * cycle.length) break;
    }
    assert.deepEqual(served, [...cycle, ...cycle, ...cycle]);
  });
  await fc.assert(property, RUNS);
});

test("FairQueue: processes its jobs at most once per event loop iteration", () => {
  const due: (() => void)[] = [];
  let rounds = 0;
  const queue: FairQueue<Job> = new FairQueue({ soon: (fn) => due.push(fn) }, () => {
    if (++rounds < 2) queue.schedule();
  });
  queue.schedule();
  queue.schedule();
  for (const expected of [1, 2, 2]) {
    for (const fn of due.splice(0)) fn();
    assert.equal(rounds, expected);
  }
});
