import type { Backend } from "../backend.ts";

/** Resolves once this node has applied all that is committed now, or has given up on that. */
export function catchUp({ parts }: Backend): Promise<boolean> {
  return new Promise((resolve) => parts.service.access.catchUp(resolve));
}
