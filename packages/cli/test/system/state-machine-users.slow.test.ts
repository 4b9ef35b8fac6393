import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { packageFolder } from "./application.ts";
import { LocalQuorate } from "./local-quorate.ts";

const MODULE = `import { defineStateMachine } from "quorate/client";
  export default defineStateMachine({ rungBy: null })
    .command("who", (_, __, { user }) => String(user))
    .command("ring", (state, _, { user }) => void (state.rungBy = user))
    .command("set", (_, __, { schedule }) => schedule("id", 0, "ring"))
    .query("who", (_, __, { user }) => String(user))
    .query("rungBy", ({ rungBy }) => String(rungBy));`;

test("on a secure cluster, a handler knows who has called it", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 1);
  const app = join(packageFolder(t), "app.mjs");
  writeFileSync(app, MODULE);
  await quorate.up("-n", "1", "--secure", "--app", app);
  const file = join(quorate.stateHome, "ann.creds");
  await quorate.succeed("user", "add", "ann", "--role", "application", "--out", file);
  for (const verb of ["apply", "query"]) {
    assert.match(await quorate.succeed("--credentials", file, verb, "who"), /^"?ann\b/u);
    assert.match(await quorate.succeed(verb, "who"), /\(admin\)/u);
  }
  await quorate.succeed("--credentials", file, "apply", "set");
  await until("the timer", async () => /\(timer\)/u.test(await quorate.succeed("query", "rungBy")));
});
