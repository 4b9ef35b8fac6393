import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { eventually, until } from "@quorate/testkit/eventually";
import { killOnExit } from "@quorate/testkit/process-exit";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import {
  observeProcess,
  signalProcess,
  stateOfProcess,
} from "../../src/process/process-identity.ts";

test("harness: an example that hangs does not outlive an aborted test file", async (context) => {
  const folder = temporaryFolder(context);
  const [example, pidFile] = [join(folder, "hangs.cjs"), join(folder, "pid")];
  writeFileSync(pidFile, "");
  writeFileSync(
    example,
    `require("node:fs").writeFileSync(${JSON.stringify(pidFile)}, String(process.pid));
    setInterval(() => {}, 1e6);`,
  );
  const source = `import { runFile } from ${JSON.stringify(import.meta.resolve("./application.ts"))};
    await runFile(${JSON.stringify(example)});`;
  const flags = ["--conditions=@quorate/source", "--input-type=module", "--eval", source];
  const testFile = killOnExit(spawn(process.execPath, flags, { stdio: "ignore" }));
  context.after(() => testFile.kill());
  const pid = await eventually("the example to start", () =>
    /^\d+$/u.exec(readFileSync(pidFile, "utf8"))?.map(Number).at(0),
  );
  const { startTime } = await eventually("its process", () => observeProcess(pid));
  context.after(() => signalProcess({ pid, startTime }, "SIGKILL"));

  testFile.kill("SIGTERM");

  await until("the example to end", () => stateOfProcess({ pid, startTime }) !== "running");
});
