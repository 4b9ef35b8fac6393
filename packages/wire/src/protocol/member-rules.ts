/* Membership rules that the CLI and the client library share. */
import type { NodeStatus } from "./node-status.ts";

/**
 * Whether this node's configuration is committed and not joint. An uncommitted membership change
 * can still be lost, and a joint one is only half done. In both cases the leader rejects further
 * changes (Raft §6).
 */
export function isChangeComplete({
  commitIndex,
  configurationIndex,
  members,
}: NodeStatus): boolean {
  const isJoint = members.some(({ role, incoming }) => role === "leaving" || incoming === true);
  return commitIndex >= configurationIndex && !isJoint;
}
