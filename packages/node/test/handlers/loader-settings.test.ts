import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../testkit/src/temporary-folder.ts";
import { optionsInConfigFile } from "../../src/handlers/parent/loader-settings.ts";

test("loader settings: Node's configuration file gives the options that it has for this version", (t) => {
  const path = join(temporaryFolder(t), "node.config.json");
  const optionsOf = (file: object): string[] => {
    writeFileSync(path, JSON.stringify(file));
    return optionsInConfigFile(["--no-deprecation", `--config-file=${path}`]);
  };
  const nodeOptions = {
    import: ["a", "b"],
    require: "c",
    "enable-source-maps": true,
    warnings: false,
  };
  const options = [
    "--import=a",
    "--import=b",
    "--require=c",
    "--enable-source-maps",
    "--no-warnings",
  ];
  assert.deepEqual(optionsOf({ nodeOptions }), options);
  const configs = [
    { nodeVersion: 1, config: { nodeOptions: { import: "old" } } },
    { nodeVersion: Number.parseInt(process.versions.node, 10), config: { nodeOptions } },
  ];
  assert.deepEqual(optionsOf({ configs }), options);
  assert.deepEqual(optionsOf({ watch: {} }), []);
  assert.deepEqual(optionsInConfigFile([`--config-file=${path}.gone`]), []);
});
