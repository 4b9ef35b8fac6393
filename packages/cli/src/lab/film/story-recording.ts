import type { NodeId } from "@quorate/wire";
import { cutsBetween } from "../../cluster/health/link-cuts.ts";
import type { Scene, SceneLink, SceneMessage, NodeInternals } from "../../dash/diagram/scene.ts";
import type { LiveEvent } from "../../dash/live/activity.ts";
import { type LiveFrame, buildLiveFrame } from "../../dash/live/live-frame.ts";
import { TraceTailer } from "../../dash/live/trace-tailer.ts";
import { formatList } from "../../output/format-list.ts";
import { causalOrder, type OrderedEvent } from "../../playback/causal-order.ts";
import type { TraceEvent } from "../../playback/trace-event.ts";
import {
  isPreVote,
  isRejectionOrNewTerm,
  selectNotable,
  dropOverlapping,
} from "./notable-events.ts";
import { describeWave } from "./wave-sentence.ts";
import { isTimeout, toWaves } from "./waves.ts";

/**
 * This file turns a cluster's Raft trace into an animation. Messages that are drawn travelling at
 * the same time form a "wave". Each wave lasts this long on the animation's virtual clock.
 */
const WAVE_DURATION_MS = 1000;

/**
 * How far the virtual clock jumps after each call of `takeClips`. The sentence that narrates a
 * frame describes only recent events, so the jump keeps it from describing the previous call's
 * events again.
 */
const NARRATION_GAP_MS = 20 * WAVE_DURATION_MS;

/**
 * How far along its path a message is drawn when an animation step ends. It is less than 1, so that
 * messages are still visible while playback is paused.
 */
const FLIGHT_FRACTION_SHOWN = 0.8;

/**
 * When drawing an event, use a sample of the election timers taken at least this long after the
 * event. An earlier sample might not show the event's effect yet.
 */
const TIMER_SAMPLE_DELAY_MS = 300;

type ElectionTimers = ReadonlyMap<NodeId, NodeInternals["electionTimer"]>;

/** One step of the animation. `frameAt` returns the frame to draw as `progress` goes from 0 to 1. */
export interface Clip {
  readonly events: readonly TraceEvent[];
  readonly frameAt: (progress: number) => LiveFrame;
}

/** A node's reply to a client: its arrow, and the sentence that explains it. */
export interface ShownReply extends Pick<SceneMessage, "label" | "shortLabel" | "verdict"> {
  readonly sentence: string;
}

export interface RecordingOptions {
  readonly ids: readonly NodeId[];
  readonly isSimulated?: boolean;
  /** Set if leaders commit entries of older terms by counting replicas, in violation of Raft §5.4.2. */
  readonly commitsOldTermEntries?: boolean;
  /** Whether the cluster runs in slow mode, where timeouts are long enough for a person to watch. */
  readonly isSlow?: boolean;
  readonly showsPreVotes?: boolean;
  /** Whether this run follows a recovery from a lost quorum. */
  readonly isRecovered?: boolean;
}

export interface ClipOptions {
  /** Also shows the heartbeats that change nothing. */
  readonly showsHeartbeats?: boolean;
  /** Also shows reads. They are omitted by default, because most are made only to check a result. */
  readonly showsReads?: boolean;
}

/**
 * Records one cluster's trace events for animation. They are placed on a virtual clock on which
 * every message takes the same time, long enough to be seen.
 */
export class StoryRecording {
  readonly options: RecordingOptions;
  readonly traceTailer: TraceTailer = new TraceTailer(Date.now, { keepsWholeTrace: true });
  /**
   * If true, a message that has not arrived yet may still arrive later. If false, such a message is
   * drawn as lost.
   */
  mayDeliverLate: boolean;
  /** The nodes whose replies to writes are kept from their clients, until these nodes crash. */
  readonly nodesLosingReplies: Set<NodeId> = new Set();
  readonly #events: LiveEvent[] = [];
  readonly #consumedEventCounts = new Map<NodeId, number>();
  readonly #seenEventKeys = new Set<string>();
  readonly #downNodeIds = new Set<NodeId>();
  readonly #timerSamples: { readonly wallMs: number; readonly timers: ElectionTimers }[] = [];
  #links: readonly SceneLink[] = [];
  /** The current time on the virtual clock. */
  #nowMs = 0;
  /**
   * The wall-clock time up to which events have been animated. The election timers are drawn as
   * they were at this time.
   */
  #wallMs = 0;

  constructor(options: RecordingOptions) {
    this.options = options;
    this.mayDeliverLate = options.isSlow === true;
  }

  /**
   * How many message deliveries and disk writes have been read from the traces but not yet turned
   * into clips. Only those worth animating count, so idle heartbeats do not.
   */
  get pendingCount(): number {
    return selectNotable(this.#pendingEvents(), new Set(this.#seenEventKeys)).filter(
      ({ event, matchingEvent }) => matchingEvent !== null || event.fact.kind === "persisted",
    ).length;
  }

  sampleTimers(wallMs: number, timers: ElectionTimers): void {
    this.#timerSamples.push({ wallMs, timers });
  }

  /**
   * Turns the trace events read since the last call into animation steps. Returns one clip for each
   * wave of messages that causes a visible change, and of which there is something new to say.
   */
  takeClips(options: ClipOptions): Clip[] {
    const { showsHeartbeats = false } = options;
    const { isSlow = false } = this.options;
    const waves = this.#takeWaves(options);
    const virtualMsByEvent = new Map<OrderedEvent | null, number>(
      waves.flatMap((wave, at) =>
        wave.map((one) => [one, this.#nowMs + (at + 1) * WAVE_DURATION_MS]),
      ),
    );
    const clips: Clip[] = [];
    const toldSentences = new Set<string>();
    let previousFrame = this.stillClip().frameAt(1);
    for (const [at, wave] of waves.entries()) {
      const timeout = wave.find(({ event }) => isTimeout(event));
      if (isSlow && timeout !== undefined) {
        clips.push(this.#electionCountdownClip(timeout.event.atMs));
      }
      const clip = this.#addWave(dropOverlapping(wave), virtualMsByEvent);
      const frame = clip.frameAt(1);
      const hasNewSentence = clips.length > 0 && frame.sentence !== previousFrame.sentence;
      const causesRejectionOrNewTerm = waves[at + 1]?.some(isRejectionOrNewTerm) === true;
      if (
        showsHeartbeats ||
        hasNewSentence ||
        causesRejectionOrNewTerm ||
        hasVisibleChange(frame.scene, previousFrame.scene)
      ) {
        clips.push(...withNewSentence(clip, frame, toldSentences));
      }
      previousFrame = frame;
    }
    this.#nowMs += NARRATION_GAP_MS;
    this.#wallMs = this.#timerSamples.at(-1)?.wallMs ?? 0;
    return clips;
  }

  /**
   * Marks these nodes as down, and returns a clip that says so. Returns no clip if they are all
   * down already.
   */
  crash(ids: readonly NodeId[]): Clip[] {
    const crashed = ids.filter((id) => !this.#downNodeIds.has(id));
    if (crashed.length === 0) return [];
    for (const id of crashed) {
      this.#downNodeIds.add(id);
      this.nodesLosingReplies.delete(id);
    }
    return [
      this.stillClip(
        `${formatList(crashed)} ${crashed.length === 1 ? "crashes" : "crash"}. A node's log, term and vote stay on its disk.`,
      ),
    ];
  }

  /**
   * Records a network partition between the nodes in `side` and all other nodes, and returns a clip
   * that shows it. An empty `side` ends the partition.
   */
  partition(side: readonly NodeId[]): Clip {
    const rest = this.options.ids.filter((id) => !side.includes(id));
    const cut = { state: "cut", delayMs: null, lossRate: 0, messagesPerSecond: null } as const;
    this.#links = cutsBetween([side, rest]).map((ends) => ({ ...ends, ...cut }));
    return this.stillClip(
      side.length === 0
        ? "The network is healed: messages get through again."
        : `The network is cut: no message passes between {${side.join(" ")}} and {${rest.join(" ")}}.`,
    );
  }

  delay(from: NodeId, to: NodeId, delayMs: number): Clip {
    this.#links = [{ from, to, state: "up", delayMs, lossRate: 0, messagesPerSecond: null }];
    return this.stillClip(`Messages from ${from} to ${to} now take ${delayMs / 1000} seconds.`);
  }

  /**
   * A clip that shows a client's request. Used for a request that never reaches Raft, and is
   * therefore in no trace.
   */
  request(to: NodeId, label: string): Clip {
    return this.#clientClip(
      { from: null, to, label, verdict: "request" },
      `A client sends "${label}" to ${to}.`,
    );
  }

  /** A clip that shows the reply to such a request. */
  reply(from: NodeId, { sentence, ...arrow }: ShownReply): Clip {
    return this.#clientClip({ from, to: null, ...arrow }, sentence);
  }

  #clientClip(message: Omit<SceneMessage, "progress">, sentence: string): Clip {
    const frame = this.stillClip(sentence).frameAt(1);
    return {
      events: [],
      frameAt: (fraction) => {
        const messages = [{ ...message, progress: fraction * FLIGHT_FRACTION_SHOWN }];
        return { ...frame, scene: { ...frame.scene, hasClient: true, messages } };
      },
    };
  }

  /**
   * Returns a motionless clip that shows the nodes' current state and no messages. `sentence` is
   * its narration.
   */
  stillClip(sentence = ""): Clip {
    const frame = withoutMessages(this.#createRenderer()(0, this.#wallMs), sentence);
    return { events: [], frameAt: () => frame };
  }

  #takeWaves({ showsHeartbeats = false, showsReads = false }: ClipOptions): OrderedEvent[][] {
    const { showsPreVotes = false } = this.options;
    const pending = this.#pendingEvents().filter(
      ({ event }) => showsReads || !event.fact.kind.startsWith("read"),
    );
    for (const [id, nodeEvents] of this.traceTailer.eventsByNode) {
      this.#consumedEventCounts.set(id, nodeEvents.length);
    }
    const shownEvents = showsHeartbeats ? pending : selectNotable(pending, this.#seenEventKeys);
    return toWaves(shownEvents.filter(({ event }) => showsPreVotes || !isPreVote(event)));
  }

  #pendingEvents(): OrderedEvent[] {
    const pendingByNode = [...this.traceTailer.eventsByNode].map(
      ([id, nodeEvents]) => [id, nodeEvents.slice(this.#consumedEventCounts.get(id))] as const,
    );
    // Pass no clock offsets, because all nodes share this machine's clock.
    return causalOrder(new Map(pendingByNode), []).order;
  }

  #addWave(
    wave: readonly OrderedEvent[],
    virtualMsByEvent: ReadonlyMap<OrderedEvent | null, number>,
  ): Clip {
    this.#nowMs += WAVE_DURATION_MS;
    let sentenceOverride = {};
    for (const { event, matchingEvent } of wave) {
      const arrivesAtMs = virtualMsByEvent.get(matchingEvent) ?? null;
      const isDeliveryKnown =
        event.fact.kind === "send" && (arrivesAtMs !== null || !this.mayDeliverLate);
      this.#events.push({
        ...event,
        atMs: this.#nowMs,
        ...(isDeliveryKnown ? { arrivesAtMs } : {}),
      });
      const sample = this.#timerSamples.find(
        ({ wallMs }) => wallMs >= event.atMs + TIMER_SAMPLE_DELAY_MS,
      );
      this.#wallMs = Math.max(this.#wallMs, sample?.wallMs ?? event.atMs + TIMER_SAMPLE_DELAY_MS);
      if (event.fact.kind === "start" && this.#downNodeIds.delete(event.nodeId)) {
        sentenceOverride = {
          sentence: `${event.nodeId} restarts as a follower, with the log and the term that are on its disk.`,
          isIdle: false,
        };
      }
    }
    const [draw, wallMs] = [this.#createRenderer(), this.#wallMs];
    return {
      events: wave.map(({ event }) => event),
      frameAt: (fraction) => ({
        ...draw(fraction * FLIGHT_FRACTION_SHOWN * WAVE_DURATION_MS, wallMs),
        ...sentenceOverride,
      }),
    };
  }

  #electionCountdownClip(toMs: number): Clip {
    const [draw, fromMs] = [this.#createRenderer(), Math.min(this.#wallMs, toMs)];
    const sentence =
      "A node that hears from no leader lets its election timer run down. Each timer has a random length: watch the shortest bar.";
    return {
      events: [],
      frameAt: (fraction) =>
        withoutMessages(draw(0, fromMs + fraction * (toMs - fromMs)), sentence),
    };
  }

  /** Returns a function that draws the recording as it is now, whatever is added to it later. */
  #createRenderer(): (offsetMs: number, wallMs: number) => LiveFrame {
    const [nowMs, links, down] = [this.#nowMs, this.#links, new Set(this.#downNodeIds)];
    const losingReplies = new Set(this.nodesLosingReplies);
    // `buildLiveFrame` draws a message as lost if the receiver's trace has been read far enough and
    // shows no receipt. This recording omits some events, so a missing receipt proves nothing. To
    // turn that rule off, report every trace as read only up to time 0.
    const traceReadUntilMs = new Map(this.options.ids.map((id) => [id, 0]));
    const activity = {
      events: this.#events,
      traceReadUntilMs,
      entryAt: this.traceTailer.entryAt,
      missingMessagesNotice: null,
    };
    return (offsetMs, wallMs) => {
      const timers = this.#timerSamples.findLast((one) => one.wallMs <= wallMs)?.timers;
      const nodes = this.options.ids.map((id) =>
        down.has(id)
          ? { id, unavailableReason: "killed" as const }
          : {
              id,
              unavailableReason: null,
              timer: timers?.get(id) ?? null,
              losesReplies: losingReplies.has(id),
            },
      );
      return buildLiveFrame(activity, {
        nowMs: nowMs + offsetMs,
        messageDelayMs: WAVE_DURATION_MS,
        nodes,
        links,
        selectedId: null,
        commitsOldTermEntries: this.options.commitsOldTermEntries === true,
      });
    };
  }
}

/**
 * Gives a clip a sentence that is not in `told`, and adds it there. Returns no clip if there is no
 * such sentence. The next step then shows the clip's effects.
 */
function withNewSentence(clip: Clip, lastFrame: LiveFrame, told: Set<string>): Clip[] {
  const isNews = lastFrame.isIdle !== true && !told.has(lastFrame.sentence);
  const sentence = isNews ? lastFrame.sentence : describeWave(clip.events, lastFrame.scene);
  if (sentence === null || told.has(sentence)) return [];
  told.add(sentence);
  return [{ ...clip, frameAt: (fraction) => ({ ...clip.frameAt(fraction), sentence }) }];
}

function withoutMessages(frame: LiveFrame, sentence: string): LiveFrame {
  return { ...frame, sentence, scene: { ...frame.scene, messages: [], hasClient: false } };
}

function hasVisibleChange(scene: Scene, before: Scene): boolean {
  const isNew = ({ from, to, label }: SceneMessage): boolean =>
    !before.messages.some((one) => one.from === from && one.to === to && one.label === label);
  return (
    scene.messages.some((one) => one.isRoutine === false && isNew(one)) ||
    sceneFingerprint(scene) !== sceneFingerprint(before)
  );
}

/**
 * A string for comparing two states of the cluster diagram. It omits details that do not deserve an
 * animation step, such as internal log entries.
 */
function sceneFingerprint({ nodes }: Scene): string {
  return JSON.stringify(
    nodes.map(({ role, membership, term, votes, internals }) => [
      [role, membership, term, votes, internals?.snapshot],
      internals?.log.filter(
        ({ commandText, kind }) => commandText !== null || kind === "joint" || kind === "new",
      ),
      // For an entry of kind "bare", the diagram shows the term but no content. Compare only the
      // term, so that a follower marking such an entry as committed adds no animation step. The
      // narration would have nothing to say about that step.
      internals?.log.filter(({ kind }) => kind === "bare").map((entry) => entry.term),
    ]),
  );
}
