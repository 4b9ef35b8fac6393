import { type AccessInfo, isAccessName, type RoleInfo, type UserInfo } from "@quorate/wire";
import { type AuthChange, RequestError } from "@quorate/client/lib";

import { sendRequest } from "../target/request.ts";
import { jsonCount } from "../output/json.ts";
import type { CommandContext } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import type { ExitReason } from "../shell/exit-codes.ts";

/** Returns a commander parser for the name of a user or a role. */
export function accessNameArgument(kind: "user" | "role"): (text: string) => string {
  return (text) => {
    if (isAccessName(text)) return text;
    // The error does not repeat the text, which may be a password typed in the wrong place.
    throw new CommandError("usage", `that is not a valid name for a ${kind}`, {
      why: ["a name has 1 to 64 of A-Z a-z 0-9 . _ - @, and starts with a letter or digit"],
    });
  };
}

export function readAccess(context: CommandContext): Promise<AccessInfo> {
  return sendRequest(context, { isWrite: false }, (client) => client.auth.info());
}

/**
 * Applies `changes` atomically. Resolves with the new access revision, the version number of the
 * cluster's users and roles.
 */
export function sendAccessChanges(
  context: CommandContext,
  changes: readonly AuthChange[],
): Promise<number> {
  return sendRequest(context, { isWrite: true }, async (client) => {
    try {
      return (await client.auth.change(changes)).accessRevision;
    } catch (error) {
      throw (error instanceof RequestError ? explainRefusal(error, changes) : null) ?? error;
    }
  });
}

/**
 * Adds advice to an error about a user or role that is missing or already exists. Null for any
 * other error.
 */
function explainRefusal(
  error: RequestError,
  [firstChange]: readonly AuthChange[],
): CommandError | null {
  const toCommandError = (reason: ExitReason, ...remedies: string[]): CommandError =>
    new CommandError(reason, error.message, { try: remedies, cause: error });
  const user = firstChange !== undefined && "user" in firstChange ? firstChange.user : "USER";
  switch (error.code) {
    case "userExists":
      return toCommandError(
        "failed",
        `quorate user get ${user}`,
        `quorate user credentials ${user} --out FILE   (a new certificate)`,
      );
    case "roleExists":
      return toCommandError("failed", "quorate role list");
    case "userNotFound":
      return toCommandError("notFound", "quorate user list");
    case "roleNotFound":
      return toCommandError("notFound", "quorate role list", "quorate role add ROLE");
    default:
      return null;
  }
}

/** Applies `changes` together, and prints `message`. */
export async function changeAccessAndPrint(
  context: CommandContext,
  changes: readonly AuthChange[],
  message: string,
): Promise<void> {
  const accessRevision = await sendAccessChanges(context, changes);
  context.printer.line(message);
  context.printer.printJsonDocument("AccessChange", { accessRevision: jsonCount(accessRevision) });
}

/** @throws CommandError `notFound`. */
export function findUser({ users }: AccessInfo, name: string): UserInfo {
  const user = users.find((candidate) => candidate.name === name);
  if (user !== undefined) return user;
  throw notFoundError("user", name);
}

/** @throws CommandError `notFound`. */
export function findRole({ roles }: AccessInfo, name: string): RoleInfo {
  const role = roles.find((candidate) => candidate.name === name);
  if (role !== undefined) return role;
  throw notFoundError("role", name);
}

function notFoundError(kind: "user" | "role", name: string): CommandError {
  return new CommandError("notFound", `there is no ${kind} ${name} that you may see`, {
    why: ["only the role root and the cluster key see other users and their roles"],
    try: [`quorate ${kind} list`],
  });
}
