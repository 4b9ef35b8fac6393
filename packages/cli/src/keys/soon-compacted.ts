import { setTimeout as sleep } from "node:timers/promises";

import { type Keys, type QuorateClient, RequestError } from "@quorate/client/lib";

import type { CommandContext } from "../input/context.ts";
import { sendRequest } from "../target/request.ts";
import { scaleIfSlow } from "../connection/connection-settings.ts";

/** A leader checks the size of its history four times a second. */
const COMPACTION_WAIT_MS = 600;

/**
 * Whether the revision that would undo a write is compacted right away: to free space for this
 * write or others, to stay within `history-bytes`, or because the leader runs 0.2.
 */
export async function isSoonCompacted(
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
  // The write has succeeded, so no other failure may reach the user.
  return sendRequest(context, { isWrite: false }, probe).catch(() => false);
}
