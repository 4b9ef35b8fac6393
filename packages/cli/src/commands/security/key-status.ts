import type { Authority, ClusterKey } from "@quorate/wire/pki";

import { keyAndTarget, keyFields, type KeyFile } from "../../cluster-key/key-file.ts";
import type { MemberSecurity } from "../../cluster-key/member-security.ts";
import { askMembers, memberFields } from "../../cluster-key/member-security.ts";
import type { AffectedUsers } from "../../cluster-key/rotation-progress.ts";
import {
  copyStep,
  credentialsStep,
  describeUsers,
  printSteps,
  usesKey,
} from "../../cluster-key/rotation-progress.ts";
import type { Printer } from "../../output/printer.ts";
import type { Table } from "../../output/table.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { usersIfKnown } from "./key-retire.ts";

const WHERE = "add --config or --endpoints, to see which members have this key";

/** As early as the nodes warn. */
const ROTATE_WITHIN_MS = 180 * 86_400_000;

export async function printKeyStatus(
  context: CommandContext,
  named: string | undefined,
  mustWait: boolean,
): Promise<void> {
  const { file, target } = keyAndTarget(context, named);
  const { key } = file;
  if (target === null) {
    if (!mustWait) return print(context.printer, file, null, null);
    throw new CommandError("usage", `where is cluster ${key.clusterId}?`, { try: [WHERE] });
  }
  const isUsed = (members: readonly MemberSecurity[]): boolean =>
    members.every((member) => usesKey(member, key));
  const members = await askMembers(context, target, (found) => !mustWait || isUsed(found));
  const isReached = members.some(({ security }) => security !== null);
  const users =
    isReached && key.previous !== null ? await usersIfKnown(context, file, target) : null;
  print(context.printer, file, members, users);
  if (mustWait && !isUsed(members)) {
    const waited = formatDuration(context.options.timeoutMs);
    throw new CommandError("checkFailed", `not every member uses ${file.path} after ${waited}`);
  }
  if (!isReached) throw new CommandError("unreachable", "no node answers with this key");
}

function print(
  printer: Printer,
  file: KeyFile,
  members: readonly MemberSecurity[] | null,
  users: AffectedUsers | null,
): void {
  const { key } = file;
  printer.line(`${file.path}: the key of cluster ${key.clusterId}`);
  printer.line(authorityLine(key.signer, "signs"));
  if (key.previous !== null) printer.line(authorityLine(key.previous, "is still trusted"));
  if (members !== null) printer.table(membersTable(members, key), "readable");
  for (const line of users === null ? [] : describeUsers(users)) printer.line(line);
  printSteps(printer, members === null ? [WHERE] : nextSteps(file, members, users));
  printer.document("KeyStatus", {
    ...keyFields(file),
    members: members?.map((one) => ({ ...memberFields(one), usesFile: usesKey(one, key) })) ?? null,
    users,
  });
}

function authorityLine({ id, expiresAtMs }: Authority, role: string): string {
  const verb = expiresAtMs > Date.now() ? "expires" : "expired";
  return `CA ${id} ${role}; it ${verb} on ${new Date(expiresAtMs).toISOString().slice(0, 10)}`;
}

function membersTable(members: readonly MemberSecurity[], key: ClusterKey): Table {
  return {
    columns: ["NODE", "TLS", "SIGNER", "TRUSTS", "KEY"].map((heading) => ({ heading })),
    rows: members.map((member) => {
      const { id, security, problem } = member;
      const state = problem ?? (usesKey(member, key) ? "this file" : "another file");
      const trusted = security?.trusted.join(",") ?? "-";
      return [id, security?.mode ?? "-", security?.signer ?? "-", trusted, state];
    }),
  };
}

function nextSteps(
  file: KeyFile,
  members: readonly MemberSecurity[],
  users: AffectedUsers | null,
): string[] {
  const { key, argument } = file;
  // Copying an outdated file over theirs would undo a rotation, or trust a retired CA again.
  const ahead = members.filter((member) => hasNewerKey(member, key)).map(({ id }) => id);
  if (ahead.length > 0) {
    return [`Use the key of ${ahead.join(", ")}: it is newer than ${file.path}.`];
  }
  if (members.every(({ security }) => security === null)) {
    return ["Check that the nodes are running, and that this is the cluster's current key."];
  }
  const behind = members.filter((member) => !usesKey(member, key)).map(({ id }) => id);
  if (behind.length > 0) return [copyStep(file, behind.join(", "))];
  if (key.previous !== null) {
    return [...(users?.onlyOld ?? []).map(credentialsStep), `quorate key retire${argument}`];
  }
  if (members.some(({ security }) => security?.mode === "optional")) {
    return [`quorate secure${argument === "" ? "" : ` --credentials${argument}`}`];
  }
  const isEnding = key.signer.expiresAtMs - Date.now() < ROTATE_WITHIN_MS;
  return isEnding ? [`quorate key rotate${argument}`] : [];
}

function hasNewerKey({ security }: MemberSecurity, { signer, previous }: ClusterKey): boolean {
  if (security?.trusted.includes(signer.id) !== true) return false;
  const hasRetired = previous !== null && !security.trusted.includes(previous.id);
  return security.signer !== signer.id || hasRetired;
}
