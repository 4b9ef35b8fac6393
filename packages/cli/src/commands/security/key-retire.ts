import { retireClusterKey } from "@quorate/wire/pki";

import type { KeyFile } from "../../cluster-key/key-file.ts";
import { resolveKeyAndTarget, keyFields, replaceKeyFile } from "../../cluster-key/key-file.ts";
import {
  affectedUsers,
  type AffectedUsers,
  pollMemberSecurity,
  copyKeyInstruction,
  issueCredentialsCommand,
  describeUsers,
  printNextSteps,
} from "../../cluster-key/member-security.ts";
import type { Target } from "../../cluster/target.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { sendRequestTo } from "../../target/request.ts";

/**
 * Implements `quorate key retire`, the last step of a key rotation. During a rotation, the cluster
 * key file holds two certificate authorities (CAs): the new one (`signer`) and the old one
 * (`previous`). This command removes the old CA from the file.
 */
export async function retireKey(
  context: CommandContext,
  keyPath: string | undefined,
  isForced: boolean,
): Promise<void> {
  const { printer } = context;
  const { file, target } = resolveKeyAndTarget(context, keyPath);
  const { signer, previous } = file.key;
  let users: AffectedUsers | null = null;
  const keyWithoutOldCa = retireClusterKey(file.key);
  if (previous === null) {
    printer.line(`${file.path} has only CA ${signer.id}; nothing was changed.`);
    printNextSteps(printer, [`quorate key status${file.commandArgument}`]);
  } else {
    users = isForced
      ? await tryReadAffectedUsers(context, file, target)
      : await checkSafeToRetire(context, file, target);
    replaceKeyFile(file, keyWithoutOldCa);
    printer.line(`✓ Retired CA ${previous.id}: ${file.path} now has only CA ${signer.id}.`);
    for (const line of users === null ? [] : describeUsers(users)) printer.line(line);
    const isLocalCluster = keyPath === undefined && (target?.cluster ?? null) !== null;
    printNextSteps(printer, [
      ...(isLocalCluster
        ? []
        : [copyKeyInstruction(file, "every host, which trusts the old CA until then")]),
      `quorate key status${file.commandArgument} --wait`,
    ]);
  }
  const result = { isChanged: previous !== null, retired: previous?.id ?? null, users };
  printer.printJsonDocument("KeyRetireResult", {
    ...keyFields({ ...file, key: keyWithoutOldCa }),
    ...result,
  });
}

/**
 * Checks that the old CA can be removed, and returns the users who are affected.
 * @throws CommandError if removing the old CA would lock out a member that lacks the new CA, or a
 * user whose certificates were all issued by the old CA.
 */
async function checkSafeToRetire(
  context: CommandContext,
  file: KeyFile,
  target: Target | null,
): Promise<AffectedUsers> {
  const { key, commandArgument } = file;
  const forceCommand = `quorate key retire${commandArgument} --force`;
  if (target === null) {
    throw new CommandError("usage", `where is cluster ${key.clusterId}?`, {
      why: ["retire first checks that every member has the new CA"],
      try: ["add --config FOLDER/quorate.json", "add --endpoints HOST:PORT", forceCommand],
    });
  }
  const members = await pollMemberSecurity(context, target, () => true);
  const membersWithoutNewCa = members.filter(({ security }) => security?.signer !== key.signer.id);
  if (membersWithoutNewCa.length > 0) {
    const names = membersWithoutNewCa.map(({ id }) => id).join(", ");
    throw new CommandError("checkFailed", `nothing was retired: ${names} may lack the new CA`, {
      why: membersWithoutNewCa.map(
        ({ id, security, problem }) => `${id} ${problem ?? `uses CA ${security?.signer}`}`,
      ),
      try: [`copy ${file.path} there`, `quorate key status${commandArgument} --wait`, forceCommand],
    });
  }
  const users = await readAffectedUsers(context, file, target);
  const [firstLockedOutUser] = users.onlyOld;
  if (firstLockedOutUser === undefined) return users;
  throw new CommandError("checkFailed", "nothing was retired: users would be locked out", {
    why: describeUsers(users),
    try: [issueCredentialsCommand(firstLockedOutUser), forceCommand],
  });
}

async function readAffectedUsers(
  context: CommandContext,
  { key }: KeyFile,
  target: Target,
): Promise<AffectedUsers> {
  const info = await sendRequestTo(context, target, { isWrite: false }, (client) =>
    client.auth.info(),
  );
  return affectedUsers(info, key, Date.now());
}

/**
 * The users affected by retiring the old CA. Prints a warning and returns null if the cluster
 * cannot list its users.
 */
export async function tryReadAffectedUsers(
  context: CommandContext,
  file: KeyFile,
  target: Target | null,
): Promise<AffectedUsers | null> {
  try {
    return target === null ? null : await readAffectedUsers(context, file, target);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    context.printer.note(`warning: cannot list the users with old certificates: ${error.message}`);
    return null;
  }
}
