import assert from "node:assert/strict";
import type { WireMessage } from "@quorate/wire";
import type { NodeCaller } from "@quorate/wire/founding";
import type { RecoveryTarget } from "@quorate/wire/recovery";
import { RecoveryHostGroup } from "../../../sim/src/recovery/recovery-host-group.ts";

export interface Operator {
  readonly site: RecoveryHostGroup;
  readonly target: RecoveryTarget;
  /** Counts from 1. */
  readonly host: (number: number) => RecoveryHostGroup["hosts"][number];
  readonly sleep: (durationMs: number) => Promise<void>;
}

/** Runs `script` in simulated time, on a machine next to `size` running blank nodes. */
export async function operate(
  size: number,
  script: (operator: Operator) => Promise<void>,
): Promise<void> {
  const site = new RecoveryHostGroup(1, size);
  site.testbed.promiseLoop.start();
  try {
    for (const host of site.hosts) host.start();
    await site.testbed.runFor(100);
    const command = site.launchCommand((target) =>
      script({
        site,
        target,
        host: (number) => site.hosts[number - 1] ?? assert.fail(),
        sleep: (durationMs) => new Promise((done) => target.stack.after(durationMs, done)),
      }),
    );
    assert.equal(await site.waitForOutcome(command), "ok");
  } finally {
    await site.testbed.promiseLoop.stop();
  }
}

/** Sends `messages` in one batch. Describes the reply to request 1, or else the connection's end. */
export async function replyTo(
  { dialer, hello, timeoutMs }: NodeCaller,
  address: string,
  ...messages: WireMessage[]
): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  const onMessage = (reply: WireMessage): void => {
    if (!("requestId" in reply) || reply.requestId !== 1) return;
    resolve(reply.type === "ErrorReply" ? `${reply.code}: ${reply.message}` : reply.type);
  };
  const handlers = { onMessage, onBatchEnd: () => undefined, onClose: () => resolve("closed") };
  const connection = await dialer.dial({ address, hello, connectTimeoutMs: timeoutMs, handlers })
    .connected;
  for (const message of messages) connection.send(message);
  connection.flush();
  return await promise.finally(() => connection.close());
}
