import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Daemons } from "@quorate/testkit/daemons";
import { until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { observeProcess } from "../../src/process/process-identity.ts";

const LIBRARY = new URL("../../../../dist/client.js", import.meta.url).href;

test("a daemon that stops also ends a handlers' process that stands still", async (t) => {
  const app = join(temporaryFolder(t), "app.mjs");
  writeFileSync(
    app,
    `import { defineStateMachine } from "${LIBRARY}";
    export default defineStateMachine({}).query("pid", () => process.pid);`,
  );
  const cluster = await Daemons.start(t, { flags: ["--app", app] });
  const pid = (await cluster.client.application().query("pid")) as number;
  process.kill(pid, "SIGSTOP");
  t.after(() => {
    if (observeProcess(pid) !== null) process.kill(pid, "SIGKILL");
  });
  await (await cluster.waitForLeader()).terminate("SIGTERM");
  await until("the process has ended", () => observeProcess(pid) === null);
});
