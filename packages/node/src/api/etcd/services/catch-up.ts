import type { Backend } from "../backend.ts";

/** Resolves once this node has applied every entry that is committed now, or has given up waiting. */
export function catchUp({ parts }: Backend): Promise<boolean> {
  return new Promise((resolve) => parts.service.access.catchUp(resolve));
}
