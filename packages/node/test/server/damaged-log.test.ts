import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import Database from "better-sqlite3";
import { createLogger } from "../../src/reports/log.ts";
import { startServer } from "../../src/server/server.ts";
import { leaderOf, localConfigs } from "./local-servers.ts";

test("server: a node logs a warning when it truncates a damaged Raft log at startup", async (t) => {
  const [made] = await localConfigs(t, 1);
  const first = await startServer(made);
  await leaderOf([first]);
  await first.stop();

  const database = new Database(join(made.dataDirectory, "raft.db"));
  const [last] = database
    .prepare(
      "UPDATE log SET checksum = checksum + 1 WHERE idx = (SELECT max(idx) FROM log) RETURNING idx",
    )
    .pluck()
    .all();
  database.close();

  const logFile = join(made.dataDirectory, "..", "n1.log");
  const config = { ...made, bootstrap: false, logFile };
  const again = await startServer(config, { log: createLogger(config) });
  await again.stop();
  const lines = readFileSync(logFile, "utf8").trim().split("\n");
  const warnings = lines
    .map((line) => JSON.parse(line) as Record<string, unknown>)
    .filter(({ level, code }) => level === "warn" && code === "damaged");
  assert.equal(warnings.length, 1, lines.join("\n"));
  const damage = `n1 was damaged: entry ${String(last)} does not match its checksum`;
  assert.ok(String(warnings[0]?.["msg"]).includes(damage), String(warnings[0]?.["msg"]));
});
