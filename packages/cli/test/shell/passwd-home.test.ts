import assert from "node:assert/strict";
import { userInfo } from "node:os";
import { test } from "node:test";

import { expandHome } from "@quorate/wire/text";

import { resolveStateRoot } from "../../src/local-cluster/folders/state-directory.ts";
import { fileFailure } from "../../src/shell/file-failure.ts";

const UNKNOWN_USER = 61_999;

test("a user without HOME and without a passwd entry can run commands", (t) => {
  const user = process.geteuid?.() ?? 0;
  try {
    process.seteuid?.(UNKNOWN_USER);
  } catch {
    t.skip("needs root");
    return;
  }
  try {
    assert.throws(userInfo);
    const homedir = (): string => userInfo().homedir;
    assert.equal(
      expandHome("~/key", homedir, () => false),
      "~/key",
    );
    const denied = Object.assign(new Error("denied"), { code: "EACCES", syscall: "mkdir" });
    assert.match(
      JSON.stringify(fileFailure(resolveStateRoot({}), "created", denied)),
      /XDG_STATE_HOME/u,
    );
    assert.match(JSON.stringify(fileFailure("/", "created", denied)), /belongs to user/u);
  } finally {
    process.seteuid?.(user);
  }
});
