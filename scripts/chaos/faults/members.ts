import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { withClaimedNodes, POSTPONED, pickNode, pickTarget } from "./fault.ts";
import { replace } from "./corrupt.ts";

/** Membership changes under load. Each new node has a name that was never used. */
export const MEMBER_CHANGES: readonly Fault[] = [
  { kind: "members", shape: "add", run: add },
  { kind: "members", shape: "remove", run: remove },
  { kind: "members", shape: "replace", run: replaceOne },
];

async function add(context: FaultContext): Promise<FaultOutcome> {
  const { cluster } = context;
  if (cluster.nodes.length > cluster.size || cluster.isChanging) return POSTPONED;
  return await cluster.runMemberChange(async () => {
    const newcomer = await cluster.launchJoiningNode();
    const { id, address } = newcomer;
    context.recordOnset([id], `${id} is added`);
    const { members } = await cluster.changeMembers(
      { kind: "add", id, address, asLearner: false },
      (voters) => voters.includes(id),
    );
    cluster.release([newcomer]);
    return { kind: "fired", effect: `${id} votes: ${members.length} members` };
  });
}

async function remove(context: FaultContext): Promise<FaultOutcome> {
  const { cluster } = context;
  if (cluster.nodes.length <= Math.max(cluster.size - 1, 3) || cluster.isChanging) return POSTPONED;
  const node = await pickTarget(context, 0.5);
  if (node === null) return POSTPONED;
  return await cluster.runMemberChange(() =>
    withClaimedNodes(context, [node], async () => {
      context.recordOnset([node.id], `${node.id} is removed`);
      const { members } = await cluster.changeMembers(
        { kind: "remove", id: node.id },
        (voters) => !voters.includes(node.id),
      );
      await cluster.stopRemovedNode(node);
      return { kind: "fired", effect: `${node.id} left: ${members.length} members` };
    }),
  );
}

async function replaceOne(context: FaultContext): Promise<FaultOutcome> {
  const { cluster } = context;
  const node = cluster.isChanging ? null : pickNode(context);
  if (node === null) return POSTPONED;
  return await cluster.runMemberChange(() =>
    withClaimedNodes(context, [node], async () => {
      context.recordOnset([node.id], `${node.id} is replaced`);
      const newcomer = await replace(context, node);
      return { kind: "fired", effect: `${newcomer} replaced ${node.id}` };
    }),
  );
}
