import assert from "node:assert/strict";
import { test } from "node:test";

import { Hints } from "../../src/shell/hints.ts";
import { quoteForShell } from "../../src/shell/shell-word.ts";

const COMMANDS = ["up", "down", "start", "status", "get", "member", "ps", "help", "check-history"];

function hints(commandPrefix = "npx quorate"): Hints {
  return new Hints(commandPrefix, (name) => COMMANDS.includes(name));
}

test("hints: a suggested command uses the prefix with which the CLI was invoked, such as npx quorate", () => {
  assert.equal(hints().rewrite("Undo: quorate start n3"), "Undo: npx quorate start n3");
  assert.equal(
    hints("/opt/it/quorate").rewrite("quorate up, then quorate status"),
    "/opt/it/quorate up, then /opt/it/quorate status",
  );
});

test("hints: --name is added to a suggested command only if the command needs the flag and lacks it", () => {
  const named = hints();
  named.setCluster("ux");
  assert.equal(named.rewrite("Back again: quorate up"), "Back again: npx quorate --name ux up");
  assert.equal(named.rewrite("quorate ps -a"), "npx quorate ps -a");
  assert.equal(named.rewrite("quorate help exit-codes"), "npx quorate help exit-codes");
  assert.equal(
    named.rewrite("quorate up --name ux2   (anew)"),
    "npx quorate up --name ux2   (anew)",
  );
  assert.equal(
    named.rewrite("quorate down --name x, quorate up"),
    "npx quorate down --name x, npx quorate --name ux up",
  );
});

test("hints: a key that looks like a flag is not mistaken for a cluster option", () => {
  const named = hints("quorate");
  named.setCluster("ux");
  named.setCredentialFlags(["--user", "ann"]);
  const keys = ["a --name x", "it's --user x", "\n' --endpoints x"].map(quoteForShell);
  for (const key of [...keys, "-- --config"]) {
    assert.equal(named.rewrite(`quorate get ${key}`), `quorate --name ux --user ann get ${key}`);
  }
  assert.equal(named.rewrite("quorate get 'a b' --name 'x y'"), "quorate get 'a b' --name 'x y'");
});

test("hints: suggested client commands include the user's --endpoints flag, but 'quorate up' does not", () => {
  const named = hints("quorate");
  named.setEndpoints(["10.0.0.1:7001", "[::1]:7001"]);
  assert.equal(
    named.rewrite("quorate status"),
    "quorate --endpoints '10.0.0.1:7001,[::1]:7001' status",
  );
  assert.equal(named.rewrite("quorate up"), "quorate up");
});

test("hints: text that mentions quorate without being a command is left unchanged", () => {
  const named = hints();
  named.setCluster("ux");
  for (const text of ["use the version of quorate that made it", "@quorate/wire", "quorated up"]) {
    assert.equal(named.rewrite(text), text);
  }
});

test("hints: examples in help text get the 'npx' prefix, but not the selected cluster's --name flag", () => {
  const named = hints();
  named.setCluster("ux");
  const text = "Usage: quorate [options]\n  quorate up -n 5\n  zcat x.gz | quorate check-history -";
  assert.equal(named.rewriteHelp(text), text.replaceAll("quorate ", "npx quorate "));
});
