import type { NodeId } from "@quorate/wire";
import { cutsBetween } from "../../cluster/health/link-cuts.ts";
import type { Scene, SceneLink, SceneMessage, Workings } from "../../dash/diagram/scene.ts";
import type { LiveEvent } from "../../dash/live/activity.ts";
import { type Moment, momentOf } from "../../dash/live/moment.ts";
import { TraceFollower } from "../../dash/live/trace-follower.ts";
import { listed } from "../../output/listed.ts";
import { causalOrder, type Ordered } from "../../playback/causal-order.ts";
import type { TraceEvent } from "../../playback/trace-event.ts";
import { isPreVote, isSurprise, notable, withoutHiders } from "./notable.ts";
import { isTimeout, toWaves } from "./waves.ts";

/** The time from one wave to the next, on the tape's own clock. */
const FLIGHT_MS = 1000;

/** The time between two takes, after which the sentence no longer tells of the first. */
const GAP_MS = 20 * FLIGHT_MS;

/** A step ends with its messages this far on their way, so that a paused picture shows them. */
const FLIGHT_SHOWN = 0.8;

/** A sample of the timers that is this much later than an event shows its effect. */
const SAMPLE_MS = 300;

type Timers = ReadonlyMap<NodeId, Workings["timer"]>;

/** A step without its caption. */
export interface Shot {
  readonly events: readonly TraceEvent[];
  readonly momentAt: (progress: number) => Moment;
}

export interface TapeOptions {
  readonly ids: readonly NodeId[];
  readonly isSimulated?: boolean;
  readonly lacksCommitRule?: boolean;
  readonly isSlow?: boolean;
  readonly showsPreVotes?: boolean;
}

export interface TakeOptions {
  /** Also shows the heartbeats that change nothing. */
  readonly showsHeartbeats?: boolean;
  /** Most reads only serve a story's checks, and are left out. */
  readonly showsReads?: boolean;
}

/** What one cluster did, on a clock on which every message takes the same, visible time. */
export class Tape {
  readonly options: TapeOptions;
  readonly follower: TraceFollower = new TraceFollower(Date.now, { isWhole: true });
  /** Whether a message that has not arrived may still do so. Otherwise it is drawn as lost. */
  hasLateMessages: boolean;
  readonly #events: LiveEvent[] = [];
  readonly #taken = new Map<NodeId, number>();
  readonly #attempts = new Set<string>();
  readonly #down = new Set<NodeId>();
  readonly #timers: { readonly wallMs: number; readonly timers: Timers }[] = [];
  #links: readonly SceneLink[] = [];
  #nowMs = 0;
  #wallMs = 0;

  constructor(options: TapeOptions) {
    this.options = options;
    this.hasLateMessages = options.isSlow === true;
  }

  /** How many events have been read but not yet taken, apart from repeats. */
  get pendingCount(): number {
    return notable(this.#pending(), new Set(this.#attempts)).filter(
      ({ event, partner }) => partner !== null || event.fact.kind === "persisted",
    ).length;
  }

  sampleTimers(wallMs: number, timers: Timers): void {
    this.#timers.push({ wallMs, timers });
  }

  /** Adds the events that have been read, and returns a shot of each wave that shows something. */
  take(options: TakeOptions): Shot[] {
    const { showsHeartbeats = false } = options;
    const { isSlow = false } = this.options;
    const waves = this.#takeWaves(options);
    const times = new Map<Ordered | null, number>(
      waves.flatMap((wave, at) => wave.map((one) => [one, this.#nowMs + (at + 1) * FLIGHT_MS])),
    );
    const shots: Shot[] = [];
    let before = this.still().momentAt(1);
    for (const [at, wave] of waves.entries()) {
      const timeout = wave.find(({ event }) => isTimeout(event));
      if (isSlow && timeout !== undefined) shots.push(this.#countdown(timeout.event.atMs));
      const shot = this.#addWave(withoutHiders(wave), times);
      const moment = shot.momentAt(1);
      const isRetold = shots.length > 0 && moment.sentence !== before.sentence;
      const isCause = waves[at + 1]?.some(isSurprise) === true;
      if (showsHeartbeats || isRetold || isCause || showsNews(moment.scene, before.scene)) {
        shots.push(shot);
      }
      before = moment;
    }
    this.#nowMs += GAP_MS;
    this.#wallMs = this.#timers.at(-1)?.wallMs ?? 0;
    return shots;
  }

  /** Returns no shot if these nodes are down already. */
  crash(ids: readonly NodeId[]): Shot[] {
    const crashed = ids.filter((id) => !this.#down.has(id));
    if (crashed.length === 0) return [];
    for (const id of crashed) this.#down.add(id);
    return [
      this.still(
        `${listed(crashed)} ${crashed.length === 1 ? "crashes" : "crash"}. A node's log, term and vote stay on its disk.`,
      ),
    ];
  }

  /** Cuts these nodes off from all others. With no nodes, heals every link. */
  partition(side: readonly NodeId[]): Shot {
    const rest = this.options.ids.filter((id) => !side.includes(id));
    const cut = { state: "cut", delayMs: null, lossRate: 0, perSecond: null } as const;
    this.#links = cutsBetween([side, rest]).map((ends) => ({ ...ends, ...cut }));
    return this.still(
      side.length === 0
        ? "The network is healed: messages get through again."
        : `The network is cut: no message passes between {${side.join(" ")}} and {${rest.join(" ")}}.`,
    );
  }

  delay(from: NodeId, to: NodeId, delayMs: number): Shot {
    this.#links = [{ from, to, state: "up", delayMs, lossRate: 0, perSecond: null }];
    return this.still(`Messages from ${from} to ${to} now take ${delayMs / 1000} seconds.`);
  }

  /** A client's request that never reaches Raft, and is therefore in no trace. */
  request(to: NodeId, label: string): Shot {
    const moment = this.still(`A client sends "${label}" to ${to}.`).momentAt(1);
    return {
      events: [],
      momentAt: (part) => {
        const messages = [
          { from: null, to, label, verdict: "request", progress: part * FLIGHT_SHOWN } as const,
        ];
        return { ...moment, scene: { ...moment.scene, hasClient: true, messages } };
      },
    };
  }

  /** The nodes as they are now, without messages. */
  still(sentence = ""): Shot {
    const moment = withoutMessages(this.#freeze()(0, this.#wallMs), sentence);
    return { events: [], momentAt: () => moment };
  }

  #takeWaves({ showsHeartbeats = false, showsReads = false }: TakeOptions): Ordered[][] {
    const { showsPreVotes = false } = this.options;
    const pending = this.#pending().filter(
      ({ event }) => showsReads || !event.fact.kind.startsWith("read"),
    );
    for (const [id, lane] of this.follower.lanes) this.#taken.set(id, lane.length);
    const order = showsHeartbeats ? pending : notable(pending, this.#attempts);
    return toWaves(order.filter(({ event }) => showsPreVotes || !isPreVote(event)));
  }

  #pending(): Ordered[] {
    const lanes = [...this.follower.lanes].map(
      ([id, lane]) => [id, lane.slice(this.#taken.get(id))] as const,
    );
    // All nodes share this machine's clock.
    return causalOrder(new Map(lanes), []).order;
  }

  #addWave(wave: readonly Ordered[], times: ReadonlyMap<Ordered | null, number>): Shot {
    this.#nowMs += FLIGHT_MS;
    let sentence = {};
    for (const { event, partner } of wave) {
      const arrivesAtMs = times.get(partner) ?? null;
      const isKnown = event.fact.kind === "send" && (arrivesAtMs !== null || !this.hasLateMessages);
      this.#events.push({ ...event, atMs: this.#nowMs, ...(isKnown ? { arrivesAtMs } : {}) });
      const sample = this.#timers.find(({ wallMs }) => wallMs >= event.atMs + SAMPLE_MS);
      this.#wallMs = Math.max(this.#wallMs, sample?.wallMs ?? event.atMs + SAMPLE_MS);
      if (event.fact.kind === "start" && this.#down.delete(event.nodeId)) {
        sentence = {
          sentence: `${event.nodeId} restarts as a follower, with the log and the term that are on its disk.`,
        };
      }
    }
    const [draw, wallMs] = [this.#freeze(), this.#wallMs];
    return {
      events: wave.map(({ event }) => event),
      momentAt: (part) => ({ ...draw(part * FLIGHT_SHOWN * FLIGHT_MS, wallMs), ...sentence }),
    };
  }

  #countdown(toMs: number): Shot {
    const [draw, fromMs] = [this.#freeze(), Math.min(this.#wallMs, toMs)];
    const sentence =
      "A node that hears from no leader lets its election timer run down. Each timer has a random length: watch the shortest bar.";
    return {
      events: [],
      momentAt: (part) => withoutMessages(draw(0, fromMs + part * (toMs - fromMs)), sentence),
    };
  }

  /** Returns a function that draws the tape as it is now, whatever is added to it later. */
  #freeze(): (laterMs: number, wallMs: number) => Moment {
    const [nowMs, links, down] = [this.#nowMs, this.#links, new Set(this.#down)];
    // The tape has gaps, so the absence of a receipt proves nothing.
    const readUntilMs = new Map(this.options.ids.map((id) => [id, 0]));
    const activity = {
      events: this.#events,
      readUntilMs,
      entryAt: this.follower.entryAt,
      problem: null,
    };
    return (laterMs, wallMs) => {
      const timers = this.#timers.findLast((one) => one.wallMs <= wallMs)?.timers;
      const nodes = this.options.ids.map((id) =>
        down.has(id)
          ? { id, absence: "killed" as const }
          : { id, absence: null, timer: timers?.get(id) ?? null },
      );
      return momentOf(activity, {
        nowMs: nowMs + laterMs,
        flightMs: FLIGHT_MS,
        nodes,
        links,
        selectedId: null,
        lacksCommitRule: this.options.lacksCommitRule === true,
      });
    };
  }
}

function withoutMessages(moment: Moment, sentence: string): Moment {
  return { ...moment, sentence, scene: { ...moment.scene, messages: [], hasClient: false } };
}

function showsNews(scene: Scene, before: Scene): boolean {
  const isNew = ({ from, to, label }: SceneMessage): boolean =>
    !before.messages.some((one) => one.from === from && one.to === to && one.label === label);
  return (
    scene.messages.some((one) => one.isRoutine === false && isNew(one)) ||
    gist(scene) !== gist(before)
  );
}

/** Equal for two scenes that differ only in bookkeeping. */
function gist({ nodes }: Scene): string {
  return JSON.stringify(
    nodes.map(({ role, member, term, votes, workings }) => [
      [role, member, term, votes, workings?.snapshot],
      workings?.log.filter(({ name, kind }) => name !== null || kind === "joint" || kind === "new"),
      // No sentence tells that a follower hears of the commit of these.
      workings?.log.filter(({ kind }) => kind === "bare").map((entry) => entry.term),
    ]),
  );
}
