import assert from "node:assert/strict";
import { configurationOf } from "@quorate/wire";
import { test } from "node:test";
import type { RaftView } from "../../src/raft/index.ts";
import { EventSource } from "../../src/reports/event-source.ts";
import type { EventDraft } from "../../src/reports/event-text.ts";
import { SimClock } from "../server/sim-clock.ts";
import { viewOf } from "../model/checkers/view-of.ts";

const FOLLOWER: RaftView = viewOf({
  currentTerm: 7,
  leaderId: "n2",
  commitIndex: 1040,
  lastApplied: 1040,
  lastLogIndex: 1045,
  lastLogTerm: 7,
  durableIndex: 1045,
  electionTicksLeft: 10,
  electionTimeoutTicks: 30,
});

class EventFixture {
  readonly clock = new SimClock();
  readonly told: EventDraft[] = [];
  view: RaftView = FOLLOWER;
  readonly source: EventSource = new EventSource({
    nodeId: "n1",
    clock: this.clock,
    view: () => this.view,
    emit: (draft) => this.told.push(draft),
    slowPersistThresholdMs: 100,
  });

  step(changes: Partial<RaftView>): void {
    const before = this.view;
    this.view = { ...before, ...changes };
    this.source.onStep(before, this.view);
  }

  /** The events emitted since the last call. */
  texts(): string[] {
    return this.told.splice(0).map(({ kind, text }) => `${kind}: ${text}`);
  }
}

test("events: the first commit is reported immediately, and later commits are merged into one event per second", () => {
  const scene = new EventFixture();
  scene.step({ commitIndex: 1041 });
  assert.deepEqual(scene.texts(), ["committed: committed 1041"]);
  for (let index = 1042; index <= 1045; index += 1) {
    scene.step({ commitIndex: index });
    scene.clock.pass(10);
  }
  assert.deepEqual(scene.texts(), []);
  scene.clock.pass(1000);
  assert.deepEqual(scene.texts(), ["committed: committed 1042–1045 (4 entries)"]);
});

test("events: slow disk writes are reported at most once a second", () => {
  const scene = new EventFixture();
  const batch = { sequence: 1, hardState: null, entries: [] };
  for (const durationMs of [100, 340, 350]) scene.source.onPersisted(batch, durationMs);
  scene.clock.pass(1000);
  scene.source.onPersisted(batch, 4100);
  assert.deepEqual(scene.texts(), [
    "persistSlow: had a slow disk write: 340 ms",
    "persistSlow: had a slow disk write: 4.1 s",
  ]);
});

test("events: a membership change reports its log index and any promoted learner (§6)", () => {
  const scene = new EventFixture();
  const { voters } = FOLLOWER.configuration;
  const learning = configurationOf({ voters, learners: ["n4"], staging: ["n4"] });
  scene.step({ configuration: learning, configurationIndex: 1050 });
  const wider = [...voters, "n4"];
  const joint = configurationOf({ voters: wider, votersOutgoing: voters });
  scene.step({ configuration: joint, configurationIndex: 1060 });
  scene.step({ configuration: learning, configurationIndex: 1050 });
  assert.deepEqual(scene.texts(), [
    "membersChanged: adopted the configuration in entry 1050: n1 n2 n3, learner n4",
    "membersChanged: adopted the configuration in entry 1060: n1 n2 n3 to n1 n2 n3 n4",
    "promoted: now counts n4 as a voter",
    "membersChanged: reverted to the configuration in entry 1050: n1 n2 n3, learner n4",
  ]);
});

test("events: when a node's removal from the cluster is committed, the node emits a 'retired' event", () => {
  const scene = new EventFixture();
  const configuration = configurationOf({ voters: ["n2", "n3"], retired: ["n1"] });
  scene.step({ configuration, configurationIndex: 1046 });
  scene.texts();
  scene.step({ commitIndex: 1046 });
  assert.deepEqual(scene.texts(), [
    "retired: was permanently removed from the cluster; stop it and delete its data",
    "committed: committed 1041–1046 (6 entries)",
  ]);
});
