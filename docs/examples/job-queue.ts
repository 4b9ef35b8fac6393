/** A queue that hands each job to one worker, without polling: `node docs/examples/job-queue.ts`. */
import { fileURLToPath } from "node:url";
import { startCluster } from "quorate/node";
import type jobQueue from "./jobs.ts";

const app = fileURLToPath(import.meta.resolve("./jobs.ts"));
await using cluster = await startCluster({ settings: { app } });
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
