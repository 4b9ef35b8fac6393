import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { sendSignal } from "../../src/process/child-command.ts";
import { observeProcess } from "../../src/process/process-identity.ts";

const JOB_MODULE = new URL("../../src/process/job.ts", import.meta.url).href;
const HOLDER = `const { runJob } = await import(process.argv[1]);
  const neighbour = child_process.spawn("sleep", ["600"]);
  fs.writeFileSync("neighbour", String(neighbour.pid));
  process.on("SIGWINCH", () => process.kill(process.pid, "SIGKILL"));
  await runJob(["bash", "-c", process.argv[2]], {
    environment: process.env, input: null, isDetached: process.argv[3] === "true",
    graceMs: 100, stopSignals: [], holdsLock: true,
  });`;

/** Each worker has only one link to the job: the variable, the descriptor or its parent. */
const JOB = `worker='trap "" TERM; echo $$ >>workers; exec sleep 600'
  bare() { for n in $(ls /dev/fd); do ((n < 3)) || eval "exec $n<&-"; done; exec "$@"; }
  (bare sh -c "$worker" &)
  (env -i sh -c "$worker" &)
  bare env -i sh -c "$worker" &
  wait`;

for (const isDetached of [true, false]) {
  const where = isDetached ? "in a session of its own" : "in a shared session";
  const skip = process.platform !== "linux";
  test(
    `after a SIGKILL of its holder, a job ${where} ends, and nothing else`,
    { skip },
    async (context) => {
      const cwd = temporaryFolder(context);
      const pidsIn = (name: string): number[] =>
        (readFileSync(join(cwd, name), { encoding: "utf8", flag: "a+" }).match(/\d+/gu) ?? []).map(
          Number,
        );
      const words = [
        ...process.execArgv.filter((flag) => flag.startsWith("--conditions")),
        "--input-type=module",
        "-e",
        HOLDER,
      ];
      const holder = spawn(process.execPath, [...words, JOB_MODULE, JOB, String(isDetached)], {
        cwd,
        detached: true,
        stdio: "ignore",
      });
      const { pid = assert.fail() } = holder;
      using cleanup = new DisposableStack();
      cleanup.defer(() => {
        const left = pidsIn("workers").filter((one) => observeProcess(one) !== null);
        for (const one of [-pid, ...left]) sendSignal(one, "SIGKILL");
      });
      await until("the workers to start", () => pidsIn("workers").length === 3, 30);
      // The handler runs only once the holder has finished starting the job.
      holder.kill("SIGWINCH");
      const haveEnded = () => pidsIn("workers").every((one) => observeProcess(one) === null);
      await until("the workers to end", haveEnded, 30);
      assert.notEqual(observeProcess(pidsIn("neighbour")[0] ?? 0), null);
    },
  );
}
