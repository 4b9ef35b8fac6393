/**
 * Runs test files in one process, each as a suite with its name, because loading the sources again
 * takes longer than most files do. Several such processes take their files from one queue.
 */
import { subscribe } from "node:diagnostics_channel";
import { flushCompileCache } from "node:module";
import type { Socket } from "node:net";
import { resolve } from "node:path";
import { suite } from "node:test";
import { pathToFileURL } from "node:url";
import { FileQueue } from "./file-queue.ts";
import { reuseThreads } from "./reused-threads.ts";

/** How long a handle that a test left open may keep this process, and so the run, from ending. */
const LEFT_OPEN_MS = 10_000;

// A command without endpoints falls back to this address, whatever its environment is.
subscribe("net.client.socket", (message) => {
  (message as { socket: Socket }).socket.on("connectionAttempt", (ip, port) => {
    if (ip !== "127.0.0.1" || port !== 7001) return;
    throw new Error("the user's cluster may run at 127.0.0.1:7001: give the command endpoints");
  });
});

reuseThreads("storage", "certificate");
const queue = new FileQueue(process.argv[2] ?? "");
for (const { file, temporaryFolder } of queue.take()) {
  process.env["TMPDIR"] = temporaryFolder;
  await suite(file, async () => {
    await import(pathToFileURL(resolve(file)).href);
    // Node would write the cache at exit, too late for the other processes.
    flushCompileCache();
  });
}

const end = (): void => {
  const left = process.getActiveResourcesInfo().join(", ");
  process.stderr.write(`a test, perhaps one that failed, has left open: ${left}\n`);
  process.exit(1);
};
setTimeout(end, LEFT_OPEN_MS).unref();
