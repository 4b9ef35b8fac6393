import { setTimeout as sleep } from "node:timers/promises";
import type { AimedFault, NodeId } from "@quorate/wire";

import type { ClusterSetup, Daemons } from "../daemons.ts";
import type { NodeLogView } from "../log-picture.ts";
import {
  formatFurtherReading,
  type Simulation,
  StoryRunner,
  type Story,
  toRaftPaperNotation,
} from "../story-runner.ts";
import type { CaptionOptions, FilmEditor } from "./film-editor.ts";
import { addSimulation } from "./simulated-film.ts";
import type { ShownReply } from "./story-recording.ts";

/**
 * The delay added to every message. The delay is longer than a disk write, so that all followers
 * reply at about the same time and none lags behind in the animation.
 */
const MESSAGE_DELAY_MS = 60;

/**
 * Each node keeps a trace: a record of its Raft inputs and outputs. The traces are polled until the
 * nodes are idle, which means that a poll returns no new event to animate. `intervalMs` is a few
 * times the message delay, and `readsMax` limits the number of polls.
 */
const IDLE_POLLING = { intervalMs: 150, readsMax: 40 } as const;

/**
 * Runs a scripted Raft lesson (a `Story`) on real nodes, without printing or pausing. Builds an
 * animation from the nodes' traces, for later playback.
 */
export class RecordingStoryRunner extends StoryRunner {
  readonly #animation: FilmEditor;
  /** Checks that have passed. They are added to the animation after the events that they refer to. */
  readonly #passedChecks: string[] = [];

  constructor(daemons: Daemons, animation: FilmEditor, signal: AbortSignal) {
    super(daemons, { write: () => undefined, pause: () => Promise.resolve() }, signal);
    this.#animation = animation;
  }

  override async begin(setup: ClusterSetup): Promise<void> {
    await this.#updateAnimation();
    this.#animation.startRecording({ ids: [] });
    await super.begin({ ...setup, isBasicRaft: setup.preVotes === undefined });
    const isSlow = setup.isSlow === true;
    this.#animation.startRecording({
      ids: this.daemons.ids,
      isSlow,
      showsPreVotes: setup.preVotes === "shown",
    });
  }

  override async caption(text: string, options?: CaptionOptions): Promise<void> {
    await this.#updateAnimation();
    this.#animation.showCaption(text, options);
    await this.#setMessageDelay(MESSAGE_DELAY_MS);
  }

  override async skipToNextCaption(): Promise<void> {
    await this.#updateAnimation();
    this.#animation.skipToNextCaption();
    await this.#setMessageDelay(0);
  }

  override resetAfterRecovery(): void {
    this.#animation.startRecording({ ...this.#animation.recording.options, isRecovered: true });
  }

  override async showRequest(id: NodeId, label: string): Promise<void> {
    await this.#updateAnimation();
    this.#animation.add(this.#animation.recording.request(id, label));
  }

  override showReply(id: NodeId, reply: ShownReply): void {
    this.#animation.add(this.#animation.recording.reply(id, reply));
  }

  override showLogs(): Promise<void> {
    return this.#updateAnimation();
  }

  override check(claim: string, isTrue: boolean): void {
    super.check(claim, isTrue);
    this.#passedChecks.push(claim);
  }

  /** Reads the node's trace before the kill, because the trace is lost with the process. */
  override async kill(id: NodeId): Promise<void> {
    await this.#updateAnimation();
    await super.kill(id);
    this.#animation.add(...this.#animation.recording.crash([id]));
  }

  override async cutOff(...isolatedIds: readonly NodeId[]): Promise<void> {
    await this.#updateAnimation();
    await super.cutOff(...isolatedIds);
    this.#animation.add(this.#animation.recording.partition(isolatedIds));
  }

  override async injectFault(id: NodeId, fault: AimedFault): Promise<() => Promise<void>> {
    const { recording } = this.#animation;
    const removeFault = await super.injectFault(id, fault);
    if (fault.kind === "gate" && fault.message === "PutReply") recording.nodesLosingReplies.add(id);
    const withholdsPeerMessages =
      fault.kind === "gate" && fault.action === "hold" && fault.message !== "PutReply";
    if (withholdsPeerMessages || fault.kind === "link") recording.mayDeliverLate = true;
    if (fault.kind !== "link") return removeFault;
    this.#animation.add(recording.delay(id, fault.peer, fault.delayMs));
    return async () => {
      await this.#updateAnimation();
      await removeFault();
      this.#animation.add(recording.partition([]));
    };
  }

  /**
   * Makes `id` start an election. If its term is behind, one election timeout would only take it to
   * a term that the others have already used. So timeouts are forced until `id` has the highest
   * term.
   */
  override async campaign(id: NodeId): Promise<void> {
    if (!this.isBasicRaft) return await super.campaign(id);
    // Set the message delays again, because a node loses them when it restarts.
    await this.applyLinkFaults();
    await this.refresh();
    const highestTerm = Math.max(...this.nodes.map(({ currentTerm }) => currentTerm));
    while (this.node(id).currentTerm <= highestTerm && this.node(id).role !== "leader") {
      await this.forceElectionTimeout(id);
      await this.#readUntilIdle();
      await this.refresh();
    }
  }

  override until(description: string, condition: () => boolean): Promise<void> {
    return super.until(description, () => {
      const { recording } = this.#animation;
      if (recording.options.isSlow === true) {
        const timers = this.nodes.map(
          ({ nodeId, electionTimerLeft: fractionLeft, electionTimerMs, electionTimeoutMs }) =>
            [
              nodeId,
              fractionLeft === null
                ? null
                : {
                    leftMs: fractionLeft * (electionTimerMs ?? 0),
                    longestMs: 2 * electionTimeoutMs,
                  },
            ] as const,
        );
        recording.sampleTimers(Date.now(), new Map(timers));
      }
      return condition();
    });
  }

  override async simulate(simulation: Simulation): Promise<[NodeLogView[], NodeLogView[]]> {
    await this.#updateAnimation();
    return await addSimulation(this.#animation, simulation);
  }

  protected override async conclude(story: Story): Promise<void> {
    await this.caption(toRaftPaperNotation(story.rule), { title: "The rule" });
    const violations = this.#animation.showProperties();
    this.check(`the five properties hold (${violations.join("; ")})`, violations.length === 0);
    if (!this.isSlow) {
      this.#animation.showClosingCaption(
        "The outcome matches the paper",
        formatFurtherReading(story),
      );
    }
  }

  async #setMessageDelay(delayMs: number): Promise<void> {
    if (this.isBasicRaft && !this.isSlow) await this.applyLinkFaults(delayMs);
  }

  /** Adds the node events, crashes and passed checks since the last call to the animation. */
  async #updateAnimation(): Promise<void> {
    const animation = this.#animation;
    const { ids, isSimulated = false } = animation.recording.options;
    if (ids.length > 0 && !isSimulated) {
      // If the nodes run slowed down, refresh their statuses to sample the election timers. At
      // normal speed, keep the cached statuses: a lesson waits for a condition and then makes its
      // checks, and those checks must see the same statuses that ended the wait.
      if (this.isSlow) await this.refresh();
      await (this.isSlow ? this.#readTraces() : this.#readUntilIdle());
      animation.addPendingClips();
      animation.add(
        ...animation.recording.crash(ids.filter((id) => !this.daemons.runningIds.includes(id))),
      );
    }
    for (const claim of this.#passedChecks.splice(0)) {
      animation.add(animation.recording.stillClip(`Checked: ${claim}.`));
    }
  }

  /**
   * Reads the traces until the nodes are idle. Otherwise a message in flight would be drawn as
   * lost.
   */
  async #readUntilIdle(): Promise<void> {
    for (let [round, previousCount] = [0, -1]; round < IDLE_POLLING.readsMax; round += 1) {
      await this.#readTraces();
      const { pendingCount } = this.#animation.recording;
      if (pendingCount === previousCount) return;
      previousCount = pendingCount;
      await sleep(IDLE_POLLING.intervalMs);
    }
  }

  #readTraces(): Promise<void> {
    const { traceTailer } = this.#animation.recording;
    return this.poll("the traces are read", async () => {
      await Promise.all(
        this.daemons.runningIds.map((id) =>
          traceTailer.read(id, this.inspectionClient.inspect(this.daemons.addressOf(id))),
        ),
      );
      return true;
    });
  }
}
