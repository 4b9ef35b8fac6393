/** A queue that hands each job to one worker, without polling: `node docs/examples/job-queue.ts`. */
import { defineApplication } from "quorate/client";
import { startCluster } from "quorate/node";
import { z } from "zod";

const jobQueue = defineApplication({ waiting: [] as string[], taken: new Map<string, string>() })
  .command("add", z.string(), ({ waiting }, job) => waiting.push(job))
  .command("take", z.string(), ({ waiting, taken }, worker) => {
    // A worker that restarts gets the same job, until it has finished it.
    const job = taken.get(worker) ?? waiting.shift();
    if (job !== undefined) taken.set(worker, job);
    return job;
  })
  .command("finish", z.string(), ({ taken }, worker) => taken.delete(worker))
  .query("next", z.string(), ({ waiting, taken }, worker) => taken.get(worker) ?? waiting[0]);

await using cluster = await startCluster({ application: jobQueue });
const queue = cluster.client.application<typeof jobQueue>();

async function takeJob(worker: string): Promise<string> {
  for (;;) {
    // Waiting writes nothing to the log. Another worker may take the job first.
    await queue.query("next", worker, { waitMs: Infinity });
    const job = await queue.apply("take", worker);
    if (job !== undefined) return job;
  }
}

const workers = ["ann", "bob", "cy"];
const taking = Promise.all(workers.map(takeJob));
for (const job of ["wash", "dry", "fold"]) await queue.apply("add", job);
const jobs = await taking;
console.log(`jobs taken: ${jobs.toSorted().join(", ")}`);

const again = await Promise.all(workers.map(takeJob));
console.log(`asking again gives the same jobs: ${again.join() === jobs.join()}`);
for (const worker of workers) await queue.apply("finish", worker);
