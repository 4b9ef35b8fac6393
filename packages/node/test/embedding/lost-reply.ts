import assert from "node:assert/strict";
import type { CommandContext } from "../../src/embedding/index.ts";
import { Counter } from "./embedded-members.ts";

export const FATAL = "fatal";

/** Counters for one cluster. */
export class FatalCounters {
  /** While set, the first member to apply {@link FATAL} stops: the leader, after the commit and before its reply. */
  isArmed = false;
  /** By count. A member or a replay that gets another context fails. */
  readonly contexts: Map<number, CommandContext> = new Map();

  create(): Counter {
    const counter = new Counter();
    const count = counter.apply.bind(counter);
    counter.apply = (command: Uint8Array, context?: CommandContext): Uint8Array => {
      if (this.isArmed && Buffer.from(command).toString() === FATAL) {
        this.isArmed = false;
        throw new Error("the leader stops");
      }
      const reply = count(command);
      if (context === undefined) return reply;
      assert.deepEqual(context, this.contexts.get(counter.count) ?? context);
      this.contexts.set(counter.count, context);
      return reply;
    };
    return counter;
  }
}

export function countIn(reply: Uint8Array): number {
  return Buffer.from(reply).readUInt32LE();
}
