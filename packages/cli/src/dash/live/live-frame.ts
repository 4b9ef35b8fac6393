import type { Scene } from "../diagram/scene.ts";
import type { Activity } from "./activity.ts";
import { entriesBetween, userVisibleEntries } from "./entries.ts";
import { animatedScene } from "./moving-scene.ts";
import { chooseSentence } from "./narration/sentence.ts";
import { describeSteadyState } from "./narration/steady-state.ts";
import type { ObservedFacts } from "./observed-facts.ts";
import { type LiveContext, createLiveContext } from "./live-context.ts";

/** What the dashboard's live page shows at one moment. */
export interface LiveFrame {
  /** The diagram of the nodes and the messages between them. */
  readonly scene: Scene;
  /** The caption, which tells the user what is happening and why. */
  readonly sentence: string;
  /** Whether `sentence` describes only the cluster's state, and no recent event. */
  readonly isIdle?: boolean;
  /** Tells the user why a running node's messages cannot be shown. Null if none are missing. */
  readonly missingMessagesNotice: string | null;
  /** Whether the logs should be drawn, because an entry or a snapshot is being replicated. */
  readonly needsLogs: boolean;
}

/** Builds the frame for the time `observed.nowMs`. Later events are ignored. Pure. */
export function buildLiveFrame(activity: Activity, observed: ObservedFacts): LiveFrame {
  const context = createLiveContext(activity, observed);
  const scene = animatedScene(context);
  const news = chooseSentence(context);
  return {
    scene,
    sentence: news ?? describeSteadyState(context, scene),
    isIdle: news === null,
    missingMessagesNotice: activity.missingMessagesNotice,
    needsLogs: needsLogs(context),
  };
}

/**
 * Whether to draw the nodes' Raft logs. They are drawn from the moment a write is first appended
 * until shortly after every running node has committed it. Internal entries, such as no-ops, are
 * ignored, because they would change the layout for no visible reason.
 */
function needsLogs(context: LiveContext): boolean {
  const { latestEventByNode, runningNodes, recentEvents } = context;
  const minCommitIndex = Math.min(...runningNodes.map(({ after }) => after.commitIndex));
  const entries = [
    ...[...latestEventByNode.values()].flatMap((event) =>
      entriesBetween(event, Math.min(minCommitIndex, event.after.commitIndex)),
    ),
    ...recentEvents.flatMap((event) =>
      entriesBetween(event, event.before.commitIndex, event.after.commitIndex),
    ),
  ];
  return (
    userVisibleEntries(entries, context).length > 0 ||
    runningNodes.some(({ detail }) => (detail?.snapshot?.index ?? 0) > minCommitIndex) ||
    recentEvents.some(({ fact }) => fact.kind === "snapshot")
  );
}
