/** A queue whose jobs are each handed to one worker, whichever node it asks: `node docs/examples/job-queue.ts`. */
import { startCluster } from "quorate/node";
import type { Application } from "quorate/node";

type Command =
  | { readonly add: string }
  | { readonly take: string }
  | { readonly finish: string; readonly worker: string };

/** Jobs that wait, and who works on which of the others. All nodes apply the same commands in order. */
class JobQueue implements Application {
  #waiting: string[] = [];
  /** The job of each worker that has one. */
  #taken = new Map<string, string>();

  apply(command: Uint8Array): Uint8Array {
    return encode(this.#do(JSON.parse(Buffer.from(command).toString()) as Command));
  }

  save(): Uint8Array {
    return encode([this.#waiting, [...this.#taken]]);
  }

  load(state: Uint8Array): void {
    const saved = JSON.parse(Buffer.from(state).toString()) as [string[], [string, string][]];
    this.#waiting = saved[0];
    this.#taken = new Map(saved[1]);
  }

  #do(command: Command): string | null {
    if ("add" in command) {
      this.#waiting.push(command.add);
      return command.add;
    }
    if ("finish" in command) {
      if (this.#taken.get(command.worker) === command.finish) this.#taken.delete(command.worker);
      return command.finish;
    }
    // An answer can be lost. A worker that asks again gets the same job until it has finished it.
    const job = this.#taken.get(command.take) ?? this.#waiting.shift() ?? null;
    if (job !== null) this.#taken.set(command.take, job);
    return job;
  }
}

function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

await using cluster = await startCluster({ application: () => new JobQueue() });
const ask = async (node: number, command: Command): Promise<string | null> => {
  const answer = await cluster.nodes[node]?.client.apply(encode(command));
  return JSON.parse(Buffer.from(answer ?? "null").toString()) as string | null;
};

for (const job of ["wash", "dry", "fold"]) await ask(0, { add: job });
const workers = ["ann", "bob", "cy", "dan"];
const jobs = await Promise.all(workers.map((worker, at) => ask(at % 3, { take: worker })));
console.log(
  `jobs taken: ${jobs
    .filter((job) => job !== null)
    .toSorted()
    .join(", ")}`,
);
console.log(`workers without one: ${jobs.filter((job) => job === null).length}`);

const again = await Promise.all(workers.map((worker) => ask(0, { take: worker })));
console.log(`asking again gives the same jobs: ${again.every((job, at) => job === jobs[at])}`);

for (const [at, worker] of workers.entries()) {
  const job = jobs[at];
  if (typeof job === "string") await ask(0, { finish: job, worker });
}
