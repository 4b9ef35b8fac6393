import { isIdentifier, type MembersChange } from "@quorate/wire";
import { formatAddress, parseAddress } from "@quorate/wire/net";
import type { Command } from "commander";

import type { NodeReport } from "../../cluster/health/report-types.ts";
import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import {
  findMembers,
  type ReportedMember,
  type ReportedMembers,
} from "../../cluster/health/members.ts";
import { observeCluster } from "../../cluster/observation/observe.ts";
import { HEALTH_TONES } from "../../cluster/reports/status-table.ts";
import { checkApp } from "../../local-cluster/processes/check-app.ts";
import type { Painter } from "../../output/colors.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import type { Table } from "../../output/table.ts";
import { requireLocalCluster, resolveTarget } from "../../target/resolve-target.ts";
import { DEFAULT_ENDPOINT_SOURCE, noReplyError } from "../../target/unreachable.ts";
import { ADD_AND_WAIT, addLocalNode, nextFreeId } from "./add-node.ts";
import { acquireClusterLock } from "../../target/local-nodes.ts";
import { MEMBER_HELP, resolveMember } from "../../target/observed-cluster.ts";
import type { ChangeFlags } from "./member-request.ts";
import { printChange, requestChange } from "./member-request.ts";
import { KEEP_DATA_OPTIONS, removeLocalNode } from "./remove-node.ts";

const EXAMPLES = `
Examples:
  quorate member list
  quorate member add n4 10.0.0.4:7001            then start n4 there: quorated --join …
  quorate member add n4 10.0.0.4:7001 --learner  n4 has no vote until: member promote n4
  quorate member remove n2 --dry-run             show the steps and their effect on the quorum
  quorate member replace n3 n4 10.0.0.4:7001     n4 catches up, then replaces n3
  quorate member replace n3                      local cluster: start a new node to replace n3
  quorate member update n2 10.0.0.9:7001         change n2's address, once it is reachable there

A <node> is a member's name, leader, follower or random.
A change needs a majority of both the old and the new voters (joint consensus). It is refused if
the cluster would lose its quorum, or if the member is not yet reachable at its new address.
--force skips those two checks. Two members can never share an address.
Except for replace without a new id, these commands do not start or stop processes. For a local
cluster, quorate add-node and quorate remove-node change both the members and the processes.
`;

interface AddMemberFlags extends ChangeFlags {
  readonly learner?: boolean;
}

function checkedAddress(text: string): string {
  const address = parseAddress(text);
  if (address !== null) return formatAddress(address);
  throw new CommandError("usage", `"${text}" is not host:port`, {
    try: ["quorate member add n4 127.0.0.1:7004"],
  });
}

function checkedId(text: string): string {
  if (isIdentifier(text)) return text;
  throw new CommandError("usage", `"${text}" is not a valid node name`, {
    why: ["a name has 1 to 64 letters, digits, dots, dashes and underscores"],
    try: ["quorate member list"],
  });
}

async function listMembers(context: CommandContext): Promise<void> {
  const { printer } = context;
  const target = resolveTarget(context);
  const report = await observeCluster(target, context.options.timeoutMs);
  const membership = findMembers(report);
  if (membership === null) throw noReplyError(target, report);
  printer.table(membersTable(membership, printer.paint));
  if (membership.reportedBy !== report.leader?.id) {
    printer.note(
      `There is no leader. This list comes from ${membership.reportedBy} and may be stale.`,
    );
  }
  printer.printJsonDocument("MemberList", {
    clusterId: report.clusterId,
    configurationIndex: jsonCount(membership.configurationIndex),
    toldBy: membership.reportedBy,
    members: membership.members.map(memberToJson),
  });
}

async function runMemberChange(
  context: CommandContext,
  requested: MembersChange,
  flags: ChangeFlags,
): Promise<void> {
  const target = resolveTarget(context);
  const isEligible = ({ memberRole }: NodeReport): boolean =>
    requested.kind !== "promote" || memberRole === "learner";
  const id =
    requested.kind === "add"
      ? requested.id
      : await resolveMember(context, requested.id, isEligible);
  const resolved = { ...requested, id };
  const result = await requestChange(context, target, resolved, flags);
  printChange(context, resolved, flags, result);
}

/** Removes a node from a local cluster, and starts a replacement with a new id. */
async function replaceLocal(
  context: CommandContext,
  name: string,
  flags: ChangeFlags,
): Promise<void> {
  if (flags.dryRun || flags.ifConfig !== undefined) {
    throw new CommandError("usage", "without a new name and address, replace takes only --force", {
      try: [`quorate member replace ${name}`, "quorate member list"],
    });
  }
  const { cluster: local, endpointsSource } = resolveTarget(context);
  if (local === null && endpointsSource !== DEFAULT_ENDPOINT_SOURCE) {
    throw new CommandError("usage", `name the node that replaces ${name}`, {
      why: ["only in a local cluster can this command start the new node itself"],
      try: [
        `quorate member replace ${name} NEW-ID HOST:PORT   (start that node first, with --join)`,
      ],
    });
  }
  const cluster = requireLocalCluster(context);
  const id = await resolveMember(context, name);
  using _lock = await acquireClusterLock(context, cluster.name, null);
  cluster.reload();
  cluster.node(id);
  await checkApp(cluster.file.app, cluster.nodes().length > 1 ? nextFreeId(cluster) : null);
  await removeLocalNode(context, cluster, id, { ...KEEP_DATA_OPTIONS, force: flags.force });
  const added = await addLocalNode(context, cluster, null, ADD_AND_WAIT);
  context.printer.printJsonDocument("ReplaceResult", { id, withId: added.id });
}

async function replaceMember(
  context: CommandContext,
  id: string,
  newIdAndAddress: readonly string[],
  flags: ChangeFlags,
): Promise<void> {
  const [replacementId, address, ...extraArguments] = newIdAndAddress;
  if (replacementId === undefined) return replaceLocal(context, id, flags);
  if (address === undefined || extraArguments.length > 0) {
    throw new CommandError("usage", "replace takes a new name and its address, or neither", {
      try: [`quorate member replace ${id} n4 127.0.0.1:7004`, `quorate member replace ${id}`],
    });
  }
  const requested = {
    kind: "replace",
    id: checkedId(id),
    withId: checkedId(replacementId),
    address: checkedAddress(address),
  } as const;
  return runMemberChange(context, requested, flags);
}

function withChangeFlags(command: Command): Command {
  return command
    .option("--dry-run", "show the steps without changing anything", false)
    .option(
      "--force",
      "proceed even if the quorum is at risk or the new address is unreachable",
      false,
    )
    .option(
      "--if-config <n>",
      "only if the configuration index is <n> (CONFIG in `member list`)",
      wholeNumberArgument("--if-config", 0, Number.MAX_SAFE_INTEGER),
    );
}

/**
 * Registers `quorate member` and its subcommands. The help for `promote` mentions a provisional
 * voter: a voter that replaced another member automatically, and that no operator has confirmed
 * yet.
 */
export function addMemberCommand({ program, runAction }: CommandLine): void {
  const member = program
    .command("member")
    .summary("list, add, promote, remove or replace members")
    .description("Changes the cluster's membership while it keeps serving clients.")
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  member
    .command("list")
    .summary("list the members and their roles")
    .action(() => runAction(listMembers));
  const addChangeSubcommand = (name: string, summary: string): Command =>
    withChangeFlags(member.command(name).summary(summary));
  const addSubcommandWithNodeArgument = (name: string, summary: string): Command =>
    addChangeSubcommand(name, summary).argument("<node>", MEMBER_HELP);
  addChangeSubcommand("add", "add a member, which votes once it has caught up")
    .argument("<id>", "name of the new member, which no member has had before")
    .argument("<host:port>", "address at which the other members reach it")
    .option("--learner", "add it as a learner, which replicates the log but does not vote", false)
    .action((id: string, address: string, { learner, ...flags }: AddMemberFlags) => {
      const fields = { id: checkedId(id), address: checkedAddress(address) };
      return runAction((context) =>
        runMemberChange(context, { kind: "add", ...fields, asLearner: learner === true }, flags),
      );
    });
  addSubcommandWithNodeArgument(
    "promote",
    "make a learner or a provisional voter a permanent voter",
  ).action((id: string, flags: ChangeFlags) =>
    runAction((context) => runMemberChange(context, { kind: "promote", id: checkedId(id) }, flags)),
  );
  addSubcommandWithNodeArgument("remove", "remove a member, even the leader").action(
    (id: string, flags: ChangeFlags) =>
      runAction((context) =>
        runMemberChange(context, { kind: "remove", id: checkedId(id) }, flags),
      ),
  );
  addSubcommandWithNodeArgument("replace", "replace a member with a new one in a single change")
    .argument(
      "[new-id-and-host:port...]",
      "name and address of the new member; a local cluster can start one itself",
    )
    .action((id: string, replacement: string[], flags: ChangeFlags) =>
      runAction((context) => replaceMember(context, id, replacement, flags)),
    );
  addSubcommandWithNodeArgument("update", "change a member's address")
    .argument("<host:port>", "its new address")
    .action((id: string, address: string, flags: ChangeFlags) => {
      const fields = { id: checkedId(id), address: checkedAddress(address) };
      return runAction((context) =>
        runMemberChange(context, { kind: "updateAddress", ...fields }, flags),
      );
    });
}

/** One row per member. */
function membersTable(membership: ReportedMembers, paint: Painter): Table {
  return {
    columns: [
      { heading: "MEMBER" },
      { heading: "ADDRESS" },
      { heading: "VOTE" },
      { heading: "HEALTH" },
      { heading: "CONFIG", align: "right" },
      { heading: "NOTE" },
    ],
    rows: membership.members.map((member) => [
      member.id,
      member.address,
      member.isLeader ? paint("strong", "voter, leader") : member.role,
      member.health === null ? "-" : paint(HEALTH_TONES[member.health], member.health),
      String(membership.configurationIndex),
      member.note,
    ]),
  };
}

/** A member in JSON. */
function memberToJson(member: ReportedMember): JsonValue {
  const { peer } = member;
  return {
    id: member.id,
    address: member.address,
    role: member.role,
    ...(member.provisional === true ? { provisional: true } : {}),
    leader: member.isLeader,
    health: member.health,
    connected: peer?.connected ?? null,
    matchIndex: jsonCount(peer?.matchIndex ?? null),
    catchUpRounds: peer?.catchUpRounds ?? null,
    snapshotOffset: jsonCount(peer?.snapshotOffset ?? null),
    snapshotBytes: jsonCount(peer?.snapshotBytes ?? null),
    note: member.note,
  };
}
