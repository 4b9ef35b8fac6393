import type { Backend } from "../backend.ts";

/**
 * Waits until this node has applied every entry that is committed at the time of the call. Resolves
 * with false if the node gave up waiting.
 */
export function catchUp({ parts }: Backend): Promise<boolean> {
  return new Promise((resolve) => parts.service.access.catchUp(resolve));
}
