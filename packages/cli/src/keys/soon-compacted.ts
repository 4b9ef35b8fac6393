import { setTimeout as sleep } from "node:timers/promises";

import { type Keys, type QuorateClient, RequestError } from "@quorate/client/lib";

import type { CommandContext } from "../input/context.ts";
import { sendRequest } from "../target/request.ts";
import { scaleIfSlow } from "../connection/connection-settings.ts";

/**
 * The leader checks four times per second whether it must compact old key versions. This wait
 * covers two such checks.
 */
const COMPACTION_WAIT_MS = 600;

/**
 * Waits briefly after a write, then tells whether `revision`, which holds the values before the
 * write, has been compacted. If so, the write cannot be undone from the history. A leader compacts
 * this early if it needs space for writes, or if the history exceeds the setting `history-bytes`.
 */
export async function isUndoRevisionCompacted(
  context: CommandContext,
  keys: Keys,
  revision: number,
): Promise<boolean> {
  await sleep(scaleIfSlow(COMPACTION_WAIT_MS));
  const probe = (client: QuorateClient): Promise<boolean> =>
    client.list(keys, { revision, limit: 1, keysOnly: true }).then(
      () => false,
      (error: unknown) => error instanceof RequestError && error.code === "compacted",
    );
  // The write has succeeded, so a failure of this probe must not be reported as an error.
  return sendRequest(context, { isWrite: false }, probe).catch(() => false);
}
