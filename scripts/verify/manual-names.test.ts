import assert from "node:assert/strict";
import { test } from "node:test";
import { collectNames, unknownNames } from "./manual-names.ts";

const names = await collectNames();

test("the manual's check for unknown names accepts real commands, flags, settings and environment variables", () => {
  const text = [
    "`quorate member add n4 a:1 --learner -o json`, `quorated --join`, `npm test -- --long`",
    '`QUORATE_ENDPOINTS`, `data-dir`, `{ "log-level": "warn" }`, `--if-rev`',
    "`quorate lock a --ttl 5s -- ls --all`; prose may say --anything",
  ];
  assert.deepEqual(unknownNames(text.join("\n"), names), []);
});

test("names in the manual: an unknown command, flag, setting or variable is reported with its line", () => {
  const text = [
    '`{ "listen-address": "0.0.0.0:7001" }`',
    "`QUORATE_ENDPOINT`, `data-folder`, `--if-revision`",
    "```sh",
    "npx quorate member invite n4",
    "npx quorate put a 1 --learner | cat",
    "/usr/bin/quorated --force",
    "npm run simulate -- --changed",
    "npm run simulation",
    "```",
  ];
  assert.deepEqual(unknownNames(text.join("\n"), names), [
    "1: there is no listen-address",
    "2: there is no QUORATE_ENDPOINT",
    "2: there is no data-folder",
    "2: there is no --if-revision",
    "4: there is no quorate member invite",
    "5: quorate put has no --learner",
    "6: quorated has no --force",
    "7: npm run simulate has no --changed",
    "8: there is no npm run simulation",
  ]);
});
