import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { LoggedMachine } from "../../src/kv/machine/logged-machine.ts";

test("a state machine's entry takes effect from store level 11 on, and is refused below it", () => {
  const store = new KvStateMachine(new LoggedMachine());
  let index = 0;
  const apply = (command: KvCommand) =>
    store.apply({ index: ++index, term: 1, kind: "command", data: encodeCommand(command) }).kind;
  const body = Uint8Array.of(1);
  const results = [10, 11].map((level) => {
    apply({ kind: "upgrade", level });
    return apply({ kind: "machine", step: "state", base: 0, offset: 0, label: body, body });
  });
  assert.deepEqual(results, ["refusal", "applicationAnswer"]);
});
