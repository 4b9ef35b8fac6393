import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { encodeTypedCall, LIMITS, readReplyStatus, readReplyValue } from "@quorate/wire";
import { until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "../../../../testkit/src/temporary-folder.ts";
import { ACCEPTED } from "../api-client.ts";
import { TIMEOUT_MS } from "../limits-node.ts";
import type { Trials } from "./trial.ts";

const MODULE = `
import { defineStateMachine } from "${new URL("../../../../../dist/client.js", import.meta.url).href}";
export default defineStateMachine({ text: "" })
  .command("fill", Number, (state, length) => { state.text = "x".repeat(length); })
  .command("take", (state) => { const { length } = state.text; state.text = ""; return length; });`;

export function writeTrialModule(t: TestContext): string {
  const path = join(temporaryFolder(t), "app.mjs");
  writeFileSync(path, MODULE);
  return path;
}

export const STATE_MACHINE_TRIALS: Trials = {
  commandEffectsBytes: async (amount, { server, raw }) => {
    const call = async (name: string, input?: number): Promise<Uint8Array> => {
      const reply = await raw.ask(
        { type: "Apply", command: encodeTypedCall(name, input) },
        TIMEOUT_MS,
      );
      assert.ok(reply.type === "ApplyReply", JSON.stringify(reply));
      return reply.answer;
    };
    await until("effects to begin", () => server.status().stateMachineLog === "effects");
    // A failure states its size, which shows what the encoding adds to the text.
    const { value } = LIMITS.commandEffectsBytes;
    const failure = String(readReplyValue(await call("fill", value)));
    const overheadBytes = Number(/take (\d+) bytes/u.exec(failure)?.[1]) - value;
    assert.ok(overheadBytes > 0 && overheadBytes < 100, failure);
    return async () => {
      const isAccepted = readReplyStatus(await call("fill", amount - overheadBytes)) === "ok";
      assert.equal(readReplyValue(await call("take")), isAccepted ? amount - overheadBytes : 0);
      return isAccepted ? ACCEPTED : "fails the command";
    };
  },
};
