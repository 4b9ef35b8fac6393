import type { NodeId, Role } from "@quorate/wire";

import { readLogTail } from "./node-log.ts";

/**
 * How many lines at the end of a node's text log are searched first. They reach far back in time,
 * unless an application prints a lot.
 */
const RECENT_LINES = 1000;

const ROLE_AFTER_EVENT: ReadonlyMap<unknown, Role> = new Map([
  ["started", "follower"],
  ["leaderChanged", "follower"],
  ["steppedDown", "follower"],
  ["electionWon", "leader"],
]);

interface LoggedRole {
  readonly role: Role;
  readonly term: number;
}

/**
 * The roles that nodes had when they were stopped, killed or paused, according to their logs. Of
 * several former leaders, the one with the highest term comes first.
 */
export function lastRoles(
  nodes: readonly { readonly id: NodeId; readonly logPath: string }[],
): ReadonlyMap<NodeId, Role> {
  const found = nodes.flatMap(({ id, logPath }) => {
    const last =
      lastRoleIn(readLogTail(logPath, RECENT_LINES)) ?? lastRoleIn(readLogTail(logPath, Infinity));
    return last === null ? [] : [{ id, ...last }];
  });
  return new Map(found.toSorted((a, b) => b.term - a.term).map(({ id, role }) => [id, role]));
}

function lastRoleIn(lines: readonly string[]): LoggedRole | null {
  let last: LoggedRole | null = null;
  let isStopping = false;
  const events = lines.filter((line) => line.includes('"event"'));
  for (const { event, term, role } of events.map(parseLogLine)) {
    // A leader transfers leadership while it shuts down, so role changes after "stopping" are
    // ignored until the next start.
    isStopping = event === "stopping" || (isStopping && event !== "started");
    const stoppedAs = role === "leader" ? role : "follower";
    const newRole =
      event === "stopping" ? stoppedAs : isStopping ? undefined : ROLE_AFTER_EVENT.get(event);
    if (newRole !== undefined) last = { role: newRole, term: Number(term) };
  }
  return last;
}

/** Empty for a line that is not JSON, such as a stack trace. */
function parseLogLine(line: string): Record<string, unknown> {
  try {
    return { ...(JSON.parse(line) as object) };
  } catch {
    return {};
  }
}
