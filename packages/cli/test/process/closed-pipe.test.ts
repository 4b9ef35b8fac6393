import assert from "node:assert/strict";
import { test } from "node:test";

import { addCommandsFor } from "../../src/commands/index.ts";
import { runCommandLine } from "../../src/commands/run-command-line.ts";
import { type ClosedPipeAction, closedPipeActionOf } from "../../src/process/closed-pipe.ts";
import { CommandError } from "../../src/shell/errors.ts";
import { type Program, runHere } from "../system/run-here.ts";

/** Parses the command, and stops before it runs. */
const printAction: Program = (args, surroundings) =>
  runCommandLine(args, surroundings, (line) => {
    line.program.hook("preAction", (_, command) => {
      surroundings.stdout.write(closedPipeActionOf(command));
      throw new CommandError("failed", "not run");
    });
    return addCommandsFor(line, args);
  });

const ACTIONS: Readonly<Record<string, ClosedPipeAction>> = {
  "user add shop --out -": "fail",
  "user credentials shop --out -": "fail",
  "snapshot save -": "fail",
  export: "fail",
  "user add shop --out shop.creds": "finish",
  "snapshot save backup.snap": "finish",
  "export keys.ndjson": "finish",
  "put a -": "finish",
  "get a": "exit",
};

test("when a command writes a file to standard output and the pipe is closed, the command fails", async () => {
  const around = { environment: {}, commandPrefix: "quorate", scriptPath: "" };
  for (const [words, action] of Object.entries(ACTIONS)) {
    assert.equal((await runHere(printAction, words.split(" "), around)).stdout, action, words);
  }
});
