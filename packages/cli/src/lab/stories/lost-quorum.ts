import { clientHello } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/client/lib";
import { systemStack } from "@quorate/wire/net";
import type { Assessment, RecoveryTarget } from "@quorate/wire/recovery";
import { applyRecovery, planRecovery, RecoveryError } from "@quorate/wire/recovery";

import { dialer } from "../../connection/connect.ts";
import type { StoryRunner, Story } from "../story-runner.ts";
import { askWithoutLeader } from "./client-exchanges.ts";
import {
  createAddMemberChange,
  checkSameState,
  formatLeaderIds,
  nextLogIndex,
  readX,
  SHORT_TIMEOUT,
  startIdleCluster,
  untilVoters,
  votersSeenBy,
  WHY_LEADER_GIVES_UP,
  writeWithoutCommit,
} from "./shared-steps.ts";

const RECOVERY_TIMEOUT_MS = 30_000;

/**
 * A narrated demo of `quorate recover`. Two of three nodes are lost, and the survivor bootstraps
 * the cluster again from its own log. The recovered cluster's history gets a new id, so that
 * members and clients can tell it from the old history. The narration calls each history a
 * "lineage".
 */
export const lostQuorum: Story = {
  name: "lost-quorum",
  question: "What if a majority of the nodes is lost for good?",
  title: "two of three nodes are lost, and the survivor founds a new lineage",
  rule: "A committed entry is safe only while a majority keeps its disks. Beyond that, Raft cannot go on, and a recovery is a decision to accept losses. So it starts a new lineage, which the old members and their clients can tell from the old one.",
  furtherReading: "docs/guides/recovery.md",
  async play(lab) {
    await startIdleCluster(lab, { voters: 3, spares: 2, preVotes: "hidden" });
    const prematurePlan = await planRecoveryOrError(lab);
    lab.check(
      "quorate recover refuses while a quorum answers",
      prematurePlan instanceof RecoveryError && prematurePlan.code === "quorum",
    );
    const { lostWriteClient, lostRevision } = await loseMajority(lab);
    await recover(lab, lostRevision);
    await restartOldMembers(lab, lostWriteClient);
    await addReplacementNodes(lab);
  },
};

/**
 * Commits a write on only n2 and n3, and then kills both, so the write is lost. Resolves with the
 * writing client and the write's revision.
 */
async function loseMajority(
  lab: StoryRunner,
): Promise<{ lostWriteClient: QuorateClient; lostRevision: number }> {
  lab.say(
    "n4 and n5 are spare machines. A client writes x=2. n1 stores it, but is partitioned before it can replicate it.",
  );
  await lab.caption(
    "n4 and n5 are spare machines. A client writes x=2. n1 stores it, but is cut off before any copy arrives.",
  );
  await lab.gate("n1", { message: "AppendEntries", index: await nextLogIndex(lab) });
  await writeWithoutCommit(lab, "2");
  await lab.cutOff("n1");
  await lab.caption(WHY_LEADER_GIVES_UP);
  await lab.until("n1 steps down", () => formatLeaderIds(lab.nodes) === "");
  await lab.caption("n2 is elected, and commits y=1 for another client.");
  await lab.elect("n2");
  lab.say("n2 is elected, and commits y=1 for another client. Then n2 and n3 both fail.");
  const lostWriteClient = lab.client("n2");
  const { revision } = await lostWriteClient.put("y", "1");
  await lab.untilCaughtUp("n2", ["n2", "n3"]);
  await lab.caption("Now n2 and n3 both fail. n1 alone is no majority, so Raft cannot go on.");
  await lab.kill("n2");
  await lab.kill("n3");
  await lab.cutOff();
  await lab.refresh();
  await lab.showLogs();
  const client = lab.client("n1");
  lab.check(
    "n1 is 1 of 3 voters: it can commit neither a write nor the removal of the others",
    (await askWithoutLeader(lab, "n1", "x=3", () => client.put("x", "3", SHORT_TIMEOUT))) ===
      "notApplied" &&
      (await askWithoutLeader(lab, "n1", "remove n3", () =>
        client.changeMembers({ kind: "remove", id: "n3" }, SHORT_TIMEOUT),
      )) === "notApplied",
  );
  return { lostWriteClient, lostRevision: revision };
}

async function recover(lab: StoryRunner, lostRevision: number): Promise<void> {
  const { plan, source } = await waitForRecoveryPlan(lab);
  const { id, lastLogIndex, commitIndex } = source.log;
  const commaSeparatedLostIds = plan.lost.join(",");
  lab.say(
    `The operator runs quorate recover, which only prints a plan: ${id} has the best log, and ${plan.lost.join(" and ")} are lost. The log ends at entry ${lastLogIndex}, and ${id} knows it to be committed up to ${commitIndex}. The plan keeps all of it, because ${id} cannot tell whether the rest was acknowledged.`,
  );
  lab.say(
    `The operator accepts it: quorate recover --apply ${plan.id} --lost ${commaSeparatedLostIds}`,
  );
  await lab.caption(
    "The operator runs quorate recover, and accepts that n2 and n3 are lost. This is outside Raft: n1 founds a new lineage from its whole log, as the only voter.",
  );
  const choices = { planId: plan.id, lost: plan.lost, wallMs: Date.now };
  await applyRecovery({ ...recoveryTarget(lab), ...choices });
  await lab.untilCaughtUp("n1");
  lab.resetAfterRecovery();
  await lab.caption(
    "The new lineage begins with a snapshot of all that n1 had. n1 is its only voter, and so a majority by itself.",
  );
  await lab.showLogs();
  lab.check(
    "n1 leads a new lineage as its only voter, and its old log is now a snapshot",
    formatLeaderIds(lab.nodes) === "n1" && votersSeenBy(lab, "n1") === "n1",
  );
  lab.check(
    "x=2 has taken effect, although it was never acknowledged",
    (await readX(lab, "n1")) === "2",
  );
  const { found, revision } = await lab.client("n1").get("y");
  lab.check("y=1 is lost, although it was acknowledged: only n2 and n3 had it", found === null);
  lab.check(
    `revisions jump from ${lostRevision} to ${revision}, so no fencing token is handed out twice`,
    revision > lostRevision,
  );
}

async function restartOldMembers(lab: StoryRunner, lostWriteClient: QuorateClient): Promise<void> {
  const { daemons } = lab;
  lab.say(
    "n2 and n3 are repaired after all, and start with their old data. They are a majority of the old voters, so they could elect a leader. But they dial n1, whose lineage names theirs as replaced.",
  );
  await lab.caption(
    "n2 and n3 are repaired after all, and could elect a leader of their own. But as they start, n1 tells them that their lineage was replaced. They stop at once, so their rows do not change.",
  );
  for (const id of ["n2", "n3"]) {
    daemons.start(id);
    daemons.processOf(id).treatExitAsExpected();
  }
  await lab.poll("n2 and n3 stop", () =>
    Promise.resolve(!daemons.runningIds.includes("n2") && !daemons.runningIds.includes("n3")),
  );
  lab.check(
    "n2 and n3 stop by themselves, and keep their data",
    ["n2", "n3"].every((id) => daemons.isSuperseded(id)),
  );
  const readResult: unknown = await lostWriteClient.get("y").catch((error: unknown) => error);
  lab.check(
    "the client that wrote y=1 gets historyChanged, and then reads from the new lineage",
    readResult instanceof RequestError &&
      readResult.code === "historyChanged" &&
      (await lostWriteClient.get("y")).found === null,
  );
}

async function addReplacementNodes(lab: StoryRunner): Promise<void> {
  lab.say("One node tolerates no failure, so n4 and n5 join with empty disks.");
  const client = lab.client("n1");
  for (const id of ["n4", "n5"]) {
    const expectedVoters = `${votersSeenBy(lab, "n1")} ${id}`;
    const reason =
      id === "n4"
        ? "One node tolerates no failure, so the cluster grows again."
        : "Two nodes tolerate no failure either.";
    await lab.caption(`${reason} ${id} joins with an empty disk, catches up, and gets a vote.`);
    await client.changeMembers(createAddMemberChange(lab, id, false));
    await untilVoters(lab, "n1", expectedVoters);
  }
  await lab.showLogs();
  checkSameState(lab);
}

function recoveryTarget({ daemons }: StoryRunner): RecoveryTarget {
  return {
    dialer,
    stack: systemStack,
    hello: clientHello("quorate-lab", String(process.pid)),
    endpoints: [daemons.addressOf("n1")],
    timeoutMs: RECOVERY_TIMEOUT_MS,
  };
}

async function planRecoveryOrError(lab: StoryRunner): Promise<Assessment | RecoveryError> {
  try {
    return await planRecovery(recoveryTarget(lab));
  } catch (error) {
    if (error instanceof RecoveryError) return error;
    throw error;
  }
}

/**
 * Retries until a recovery plan can be made, which is only after n1 has noticed that its peer
 * connections are dead.
 */
async function waitForRecoveryPlan(lab: StoryRunner): Promise<Assessment> {
  await lab.poll(
    "there is a plan",
    async () => !((await planRecoveryOrError(lab)) instanceof RecoveryError),
  );
  return await planRecovery(recoveryTarget(lab));
}
