/**
 * A worker that freezes while it holds a lock, and what keeps its late write out: the storage refuses a
 * token that is smaller than one it has seen. `node docs/examples/fencing.ts`
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { QuorateClient } from "quorate/client";
import { startCluster } from "quorate/node";

interface Write {
  readonly token: number;
  readonly text: string;
}

/** What the lock protects. Any storage will do that can compare a number and write, as one step. */
class Storage {
  #newest = 0;

  write({ token, text }: Write): string {
    if (token < this.#newest) return `refused: ${text}`;
    this.#newest = token;
    return `written: ${text}`;
  }
}

/** Takes the lock, and writes when it is told to: it believes that it still has the lock. */
async function work(endpoints: string[]): Promise<void> {
  await using client = new QuorateClient({ endpoints });
  const { token } = await client.lock("report", { ttlMs: 5000 });
  process.send?.({ token, text: "by the worker, as it takes the lock" });
  await once(process, "message");
  process.send?.({ token, text: "by the worker, after it was frozen" });
  process.disconnect();
}

async function main(): Promise<void> {
  const storage = new Storage();
  await using cluster = await startCluster();
  const worker = fork(fileURLToPath(import.meta.url), cluster.endpoints);
  const [first] = (await once(worker, "message")) as [Write];
  console.log(storage.write(first));

  worker.kill("SIGSTOP");
  // Its lease ends, and the lock is free.
  await using lock = await cluster.client.lock("report");
  console.log(`the next token is larger: ${lock.token > first.token}`);
  console.log(storage.write({ token: lock.token, text: "by the next holder" }));

  worker.kill("SIGCONT");
  worker.send("go on");
  const [late] = (await once(worker, "message")) as [Write];
  console.log(storage.write(late));
  await once(worker, "exit");
}

const endpoints = process.argv.slice(2);
await (endpoints.length > 0 ? work(endpoints) : main());
