import { setTimeout as sleep } from "node:timers/promises";

import { type Keys, type QuorateClient, RequestError } from "@quorate/client/lib";

import type { CommandContext } from "../input/context.ts";
import { requestKeys } from "../target/request.ts";
import { paced } from "../connection/connection-settings.ts";

/** A leader checks the size of its history four times a second. */
const COMPACTION_WAIT_MS = 600;

/**
 * Whether the revision that would undo a write is discarded at once: for the room that the write or
 * other writers need, for `history-bytes`, or by a leader of 0.2.
 */
export async function isSoonCompacted(
  context: CommandContext,
  keys: Keys,
  revision: number,
): Promise<boolean> {
  await sleep(paced(COMPACTION_WAIT_MS));
  const probe = (client: QuorateClient): Promise<boolean> =>
    client.list(keys, { revision, limit: 1, keysOnly: true }).then(
      () => false,
      (error: unknown) => error instanceof RequestError && error.code === "compacted",
    );
  // The write has succeeded, so no other failure may reach the user.
  return requestKeys(context, { isWrite: false }, probe).catch(() => false);
}
