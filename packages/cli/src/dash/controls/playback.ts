/*
 * The dashboard can play an animation step by step: either a slow-motion replay of one election or
 * write, or a scripted scenario of `quorate lab`. Each step has a caption, and may show a message
 * travelling from one node to another. These pure functions advance, pause and seek in such an
 * animation.
 */
import type { Episode } from "../../playback/episode.ts";
import { foldEpisode } from "../../playback/folded-steps.ts";
import type { KeyAction } from "./keymap.ts";

/**
 * Duration of a step at normal speed: long enough to watch its message travel and to skim its
 * caption.
 */
const STEP_MS = { min: 2000, perCharacter: 35 } as const;

const SPEEDS = [0.25, 0.5, 1, 2, 4, 8] as const;

const STEP_JUMP_BY_KEY: Readonly<Record<string, number>> = {
  left: -1,
  up: -1,
  k: -1,
  "shift+left": -10,
  "shift+right": 10,
  pageup: -10,
  pagedown: 10,
  home: -Infinity,
  end: Infinity,
};

/** An animation. Each step's `sentence` is its caption. */
interface Playable {
  readonly steps: readonly { readonly sentence: string }[];
}

export interface Playback<Content extends Playable = Episode> {
  /** The animation being played. The default type, `Episode`, is a replay of one election or write. */
  readonly episode: Content;
  /** Index of the current step. */
  readonly step: number;
  /** The fraction of the step's duration that has passed, from 0 to 1. */
  readonly stepProgress: number;
  /** `stepping` plays the current step to its end and then pauses. */
  readonly playState: "playing" | "stepping" | "paused";
  /** The speed multiplier; 1 is normal speed. */
  readonly speed: number;
}

export function startPlayback<Content extends Playable>(
  episode: Content,
  speed = 1,
): Playback<Content> {
  return { episode, step: 0, stepProgress: 0, playState: "playing", speed };
}

export function hasEnded({ episode, step, stepProgress }: Playback<Playable>): boolean {
  return step >= episode.steps.length - 1 && stepProgress >= 1;
}

/** The playback after `elapsedMs`. It never skips a step, however long a frame takes. */
export function advance<Content extends Playable>(
  playback: Playback<Content>,
  elapsedMs: number,
): Playback<Content> {
  const { episode, step, playState, speed } = playback;
  if (playState === "paused") return playback;
  const readingMs = STEP_MS.perCharacter * (episode.steps[step]?.sentence.length ?? 0);
  const stepProgress =
    playback.stepProgress + (elapsedMs * speed) / Math.max(STEP_MS.min, readingMs);
  if (stepProgress < 1) return { ...playback, stepProgress };
  return playState === "playing" && step < episode.steps.length - 1
    ? { ...playback, step: step + 1, stepProgress: 0 }
    : { ...playback, stepProgress: 1, playState: "paused" };
}

/**
 * Jumps forward or back by `steps`, plays the step that it lands on, and then pauses. `Infinity`
 * jumps to the last step, and `-Infinity` to the first.
 */
export function stepBy<Content extends Playable>(
  playback: Playback<Content>,
  steps: number,
): Playback<Content> {
  const lastStep = playback.episode.steps.length - 1;
  const step = Math.max(0, Math.min(playback.step + steps, lastStep));
  return { ...playback, step, stepProgress: 0, playState: "stepping" };
}

/** Pauses or resumes. If the playback has ended, restarts it from the first step. */
function togglePause<Content extends Playable>(playback: Playback<Content>): Playback<Content> {
  if (hasEnded(playback)) return startPlayback(playback.episode, playback.speed);
  return { ...playback, playState: playback.playState === "playing" ? "paused" : "playing" };
}

/**
 * Switches between the folded view, where a step groups related messages, and the unfolded view,
 * with one step per message. Playback continues from the same moment of the election or write.
 */
export function toggleFolding(playback: Playback): Playback {
  const episode = playback.episode.unfolded ?? foldEpisode(playback.episode);
  const { offsetMs = 0, sentence, message } = playback.episode.steps[playback.step] ?? {};
  const matchingIndex = episode.steps.findIndex(
    (candidate) =>
      candidate.offsetMs === offsetMs &&
      (message === null ? candidate.sentence === sentence : candidate.message === message),
  );
  const precedingIndex = episode.steps.findLastIndex(
    (candidate) => (candidate.offsetMs ?? 0) <= (offsetMs ?? 0),
  );
  const step =
    playback.step === 0 ? 0 : Math.max(0, matchingIndex < 0 ? precedingIndex : matchingIndex);
  return { ...playback, episode, step };
}

function changeSpeed<Content extends Playable>(
  playback: Playback<Content>,
  direction: 1 | -1,
): Playback<Content> {
  const speed =
    direction > 0
      ? SPEEDS.find((candidate) => candidate > playback.speed)
      : SPEEDS.findLast((candidate) => candidate < playback.speed);
  return { ...playback, speed: speed ?? playback.speed };
}

export function stepsForKey(key: string): number {
  return STEP_JUMP_BY_KEY[key] ?? 1;
}

/** Handles the keys that pause, step, restart and change the speed, and ignores all others. */
export function handlePlaybackKey<Content extends Playable>(
  action: KeyAction,
  key: string,
  playback: Playback<Content>,
): Playback<Content> {
  switch (action) {
    case "pausePlayback":
      return togglePause(playback);
    case "stepPlayback":
      return stepBy(playback, stepsForKey(key));
    case "playbackSpeed":
      return changeSpeed(playback, key === "-" ? -1 : 1);
    case "restartPlayback":
      return startPlayback(playback.episode, playback.speed);
    default:
      return playback;
  }
}

/**
 * The fraction of a step's duration in which its message travels. The rest is for reading the
 * caption.
 */
const TRAVEL_FRACTION = 0.6;

/** How far the current step's message has travelled, from 0 to 1. */
export function messageProgress({ stepProgress }: Playback<Playable>): number {
  return Math.min(1, stepProgress / TRAVEL_FRACTION);
}
