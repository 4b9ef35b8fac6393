import type { Chapter } from "../../dash/story/course-menu.ts";
import type { Story } from "../story-runner.ts";
import { outdatedCandidate, slowLink, splitVote } from "./elections.ts";
import { figure7 } from "./figure-7.ts";
import { figure8 } from "./figure-8.ts";
import { CHANGE_CRASH_STORIES, jointConsensus } from "./joint-changes.ts";
import { LEADER_CRASHES } from "./leader-crashes.ts";
import { lostQuorum } from "./lost-quorum.ts";
import { learner, naiveChange, removedServer, removeLeader } from "./members.ts";
import { evenCluster, minority, splitBrain, staleRead } from "./partitions.ts";
import { compaction, farBehind } from "./snapshots.ts";

/**
 * The lab's stories, which are narrated Raft scenarios, in the order of `lab list` and `lab run
 * --all`.
 */
export const STORIES: readonly Story[] = [
  splitVote,
  ...LEADER_CRASHES,
  splitBrain,
  minority,
  evenCluster,
  staleRead,
  figure7,
  outdatedCandidate,
  figure8,
  slowLink,
  compaction,
  farBehind,
  naiveChange,
  jointConsensus,
  ...CHANGE_CRASH_STORIES,
  learner,
  removeLeader,
  removedServer,
  lostQuorum,
];

/** The same stories in teaching order: later ones build on earlier ones. */
export const COURSE: readonly Chapter<Story>[] = [
  { title: "Elections", stories: [splitVote, evenCluster, slowLink] },
  { title: "Replication", stories: [figure7, splitBrain] },
  { title: "The leader crashes during a write", stories: LEADER_CRASHES },
  { title: "Safety", stories: [outdatedCandidate, figure8] },
  { title: "Snapshots", stories: [compaction, farBehind] },
  {
    title: "Membership",
    stories: [
      naiveChange,
      jointConsensus,
      ...CHANGE_CRASH_STORIES,
      learner,
      removeLeader,
      removedServer,
      lostQuorum,
    ],
  },
  { title: "Clients", stories: [staleRead, minority] },
];
