/* Membership rules that the CLI and the client library share. */
import type { NodeStatus } from "./node-status.ts";

/**
 * Whether this node's configuration is committed and not joint. Until then a change can be lost or
 * is only half done, and the leader rejects the next one (Raft §6).
 */
export function isChangeComplete({
  commitIndex,
  configurationIndex,
  members,
}: NodeStatus): boolean {
  const isJoint = members.some(({ role, incoming }) => role === "leaving" || incoming === true);
  return commitIndex >= configurationIndex && !isJoint;
}
