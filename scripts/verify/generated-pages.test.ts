import assert from "node:assert/strict";
import { test } from "node:test";
import { SETTINGS } from "../../packages/node/src/config/settings.ts";
import { commandsPage } from "./commands-page.ts";
import { settingRows } from "./configuration-page.ts";

test("configuration reference: lists the correct allowed values for each setting", () => {
  const values = settingRows().map(([, value = ""]) => value);
  for (const [at, [key, { placeholder, parse }]] of Object.entries(SETTINGS).entries()) {
    const range = /^([\d,]+) to ([\d,]+)$/u.exec(values[at] ?? "")?.slice(1);
    if (range === undefined) {
      assert.equal(values[at], placeholder === null ? "switch" : `\`${placeholder}\``, key);
      continue;
    }
    const [min = 0, max = 0] = range.map((bound) => Number(bound.replaceAll(",", "")));
    const kinds = [min - 1, min, max, max + 1].map((value) => parse(value).kind);
    assert.deepEqual(kinds, ["fault", "value", "value", "fault"], key);
  }
});

test("commands page: each command lists only its own arguments and flags, and hidden commands are omitted", async () => {
  const page = await commandsPage();
  const termsOf = (heading: string): string[] => {
    const section = page.split(/^#+ /mu).find((text) => text.startsWith(`${heading}\n`)) ?? "";
    return section.match(/(?<=^- `)[\w-]+|(?<=\[)--[\w-]+/gmu) ?? [];
  };
  assert.match(page, /^`<user> \[--password-stdin\]`: Change a user's password\.$/mu);
  assert.deepEqual(termsOf("quorate lock"), ["name", "command", "--ttl", "--wait", "--grace"]);
  assert.deepEqual(termsOf("quorate user passwd"), ["--password-stdin", "--no-password"]);
  assert.deepEqual(termsOf("quorate ls"), ["--key-base64", "prefix", "--depth", "--sizes"]);
  assert.equal(page.match(/^- `--key-base64`: /gmu)?.length, 1);
  assert.doesNotMatch(page, /\(default: \)/u);
  assert.doesNotMatch(page, /^#+ quorate complete$/mu);
});
