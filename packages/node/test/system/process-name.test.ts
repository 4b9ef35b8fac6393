import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Daemons } from "@quorate/testkit/daemons";

const skip = process.platform === "linux" ? false : "only Linux has /proc/self/comm";

test("quorated: the process is named quorated, and keeps its command line", { skip }, async (t) => {
  const cluster = await Daemons.start(t, { size: 1 });
  const { pid } = await cluster.waitForLeader();
  assert.equal(readFileSync(`/proc/${pid}/comm`, "utf8"), "quorated\n");
  assert.match(readFileSync(`/proc/${pid}/cmdline`, "utf8"), /\0--name=n1\0/u);
});

test("quorated: a node that may not change its name runs all the same", { skip }, async (t) => {
  const forbid = `
    import fs from "node:fs";
    import { syncBuiltinESMExports } from "node:module";
    const write = fs.writeFileSync;
    fs.writeFileSync = (path, ...rest) => write(path === "/proc/self/comm" ? "/proc" : path, ...rest);
    syncBuiltinESMExports();`;
  const environment = {
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(forbid)}`,
  };
  const cluster = await Daemons.start(t, { size: 1, environment: () => environment });
  const { pid } = await cluster.waitForLeader();
  assert.notEqual(readFileSync(`/proc/${pid}/comm`, "utf8"), "quorated\n");
});
