import { clientHello } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/client/lib";
import { systemStack } from "@quorate/wire/net";
import type { Assessment, RecoveryTarget } from "@quorate/wire/recovery";
import { applyRecovery, planRecovery, RecoveryError } from "@quorate/wire/recovery";

import { dialer } from "../../connection/connect.ts";
import type { Stage, Story } from "../stage.ts";
import {
  adding,
  checkSameState,
  leadersIn,
  nextIndex,
  outcomeOf,
  readX,
  SHORT_TIMEOUT,
  startIdleCluster,
  untilVoters,
  votersAt,
  writeWithoutCommit,
} from "./scenes.ts";

const RECOVERY_TIMEOUT_MS = 30_000;

export const lostQuorum: Story = {
  name: "lost-quorum",
  question: "What if a majority of the nodes is lost for good?",
  title: "two of three nodes are lost, and the survivor founds a new lineage",
  rule: "A committed entry is safe only while a majority keeps its disks. Beyond that, Raft cannot go on, and a recovery is a decision to accept losses. So it starts a new lineage, which the old members and their clients can tell from the old one.",
  read: "docs/guides/recovery.md",
  async play(stage) {
    await startIdleCluster(stage, { voters: 3, spares: 2, preVotes: "hidden" });
    const early = await planOf(stage);
    stage.check(
      "quorate recover refuses while a quorum answers",
      early instanceof RecoveryError && early.code === "quorum",
    );
    const { witness, lastRevision } = await loseMajority(stage);
    await recover(stage, lastRevision);
    await returnOldMembers(stage, witness);
    await growBack(stage);
  },
};

/** Resolves with the client whose acknowledged write is gone, and that write's revision. */
async function loseMajority(
  stage: Stage,
): Promise<{ witness: QuorateClient; lastRevision: number }> {
  stage.say(
    "n4 and n5 are spare machines. A client writes x=2. n1 stores it, but is partitioned before it can replicate it.",
  );
  await stage.caption(
    "n4 and n5 are spare machines. A client writes x=2. n1 stores it, but is cut off before any copy arrives.",
  );
  await stage.gate("n1", { message: "AppendEntries", index: await nextIndex(stage) });
  await writeWithoutCommit(stage, "2");
  await stage.cutOff("n1");
  await stage.caption("n2 is elected, and commits y=1 for another client.");
  await stage.elect("n2");
  stage.say("n2 is elected, and commits y=1 for another client. Then n2 and n3 both fail.");
  const witness = stage.client("n2");
  const { revision } = await witness.put("y", "1");
  await stage.untilCaughtUp("n2", ["n2", "n3"]);
  await stage.caption("Now n2 and n3 both fail. n1 alone is no majority, so Raft cannot go on.");
  await stage.kill("n2");
  await stage.kill("n3");
  await stage.cutOff();
  await stage.until("n1 steps down", () => leadersIn(stage.nodes) === "");
  await stage.show();
  const client = stage.client("n1");
  stage.check(
    "n1 is 1 of 3 voters: it can commit neither a write nor the removal of the others",
    (await outcomeOf(client.put("x", "3", SHORT_TIMEOUT))) === "notApplied" &&
      (await outcomeOf(client.changeMembers({ kind: "remove", id: "n3" }, SHORT_TIMEOUT))) ===
        "notApplied",
  );
  return { witness, lastRevision: revision };
}

async function recover(stage: Stage, lastRevision: number): Promise<void> {
  const { plan, source } = await untilPlanned(stage);
  const { id, lastLogIndex, commitIndex } = source.log;
  const lost = plan.lost.join(",");
  stage.say(
    `The operator runs quorate recover, which only prints a plan: ${id} has the best log, and ${plan.lost.join(" and ")} are lost. The log ends at entry ${lastLogIndex}, and ${id} knows it to be committed up to ${commitIndex}. The plan keeps all of it, because ${id} cannot tell whether the rest was acknowledged.`,
  );
  stage.say(`The operator accepts it: quorate recover --apply ${plan.id} --lost ${lost}`);
  await stage.caption(
    "The operator runs quorate recover, and accepts that n2 and n3 are lost. This is outside Raft: n1 founds a new lineage from its whole log, as the only voter.",
  );
  const choices = { planId: plan.id, lost: plan.lost, wallMs: Date.now };
  await applyRecovery({ ...targetOf(stage), ...choices });
  await stage.untilCaughtUp("n1");
  stage.newLineage();
  await stage.caption(
    "The new lineage begins with a snapshot of all that n1 had. n1 is its only voter, and so a majority by itself.",
  );
  await stage.show();
  stage.check(
    "n1 leads a new lineage as its only voter, and its old log is now a snapshot",
    leadersIn(stage.nodes) === "n1" && votersAt(stage, "n1") === "n1",
  );
  stage.check(
    "x=2 has taken effect, although it was never acknowledged",
    (await readX(stage, "n1")) === "2",
  );
  const { found, revision } = await stage.client("n1").get("y");
  stage.check("y=1 is lost, although it was acknowledged: only n2 and n3 had it", found === null);
  stage.check(
    `revisions jump from ${lastRevision} to ${revision}, so no fencing token is handed out twice`,
    revision > lastRevision,
  );
}

async function returnOldMembers(stage: Stage, witness: QuorateClient): Promise<void> {
  const { daemons } = stage;
  stage.say(
    "n2 and n3 are repaired after all, and start with their old data. They are a majority of the old voters, so they could elect a leader. But they dial n1, whose lineage names theirs as replaced.",
  );
  await stage.caption(
    "n2 and n3 are repaired after all, and could elect a leader of their own. But as they start, n1 tells them that their lineage was replaced, and they stop at once.",
  );
  for (const id of ["n2", "n3"]) {
    daemons.start(id);
    daemons.processOf(id).allowEnd();
  }
  await stage.poll("n2 and n3 stop", () =>
    Promise.resolve(!daemons.up.includes("n2") && !daemons.up.includes("n3")),
  );
  stage.check(
    "n2 and n3 stop by themselves, and keep their data",
    ["n2", "n3"].every((id) => daemons.isReplaced(id)),
  );
  const told: unknown = await witness.get("y").catch((error: unknown) => error);
  stage.check(
    "the client that wrote y=1 gets historyChanged, and then reads from the new lineage",
    told instanceof RequestError &&
      told.code === "historyChanged" &&
      (await witness.get("y")).found === null,
  );
}

async function growBack(stage: Stage): Promise<void> {
  stage.say("One node tolerates no failure, so n4 and n5 join with empty disks.");
  const client = stage.client("n1");
  for (const id of ["n4", "n5"]) {
    const voters = `${votersAt(stage, "n1")} ${id}`;
    await stage.caption(
      `One node tolerates no failure, so the cluster grows again. ${id} joins with an empty disk, catches up, and gets a vote.`,
    );
    await client.changeMembers(adding(stage, id, false));
    await untilVoters(stage, "n1", voters);
  }
  await stage.show();
  checkSameState(stage);
}

function targetOf({ daemons }: Stage): RecoveryTarget {
  return {
    dialer,
    stack: systemStack,
    hello: clientHello("quorate-lab", String(process.pid)),
    endpoints: [daemons.addressOf("n1")],
    timeoutMs: RECOVERY_TIMEOUT_MS,
  };
}

async function planOf(stage: Stage): Promise<Assessment | RecoveryError> {
  try {
    return await planRecovery(targetOf(stage));
  } catch (error) {
    if (error instanceof RecoveryError) return error;
    throw error;
  }
}

/** There is no plan until n1 has noticed that its connections are dead. */
async function untilPlanned(stage: Stage): Promise<Assessment> {
  await stage.poll(
    "there is a plan",
    async () => !((await planOf(stage)) instanceof RecoveryError),
  );
  return await planRecovery(targetOf(stage));
}
