import type { NodeId } from "@quorate/wire";
import { bindingOf } from "../controls/keymap.ts";
import {
  advance,
  hasEnded,
  messageProgress,
  handlePlaybackKey,
  type Playback,
  startPlayback,
  stepBy,
} from "../controls/playback.ts";
import type { Scene } from "../diagram/scene.ts";
import type { ScreenSize } from "../screens/model.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import { sceneHeader } from "../widgets/scene-header.ts";
import { captionLines } from "./caption.ts";
import type { Film, FilmStep } from "./film.ts";
import { nextNodeId, storyNodePage } from "./node-page.ts";
import { Page } from "./page.ts";
import { stepLines } from "./step-lines.ts";

/** On a smaller terminal, the nodes and a caption do not fit. */
export const STORY_MIN_SCREEN_SIZE: ScreenSize = { columns: 60, rows: 20 };

/** The scene at the end of each step, in which a node's page looks for its last crash. */
const LAST_SCENES = new WeakMap<FilmStep, Scene>();

export interface Pace {
  /** Pauses before each new caption. */
  readonly waitsForEnter: boolean;
  /** Pauses on each new caption, so that it can be read before its steps play. */
  readonly waitsAtCaptions?: boolean;
}

interface PlayerOptions extends Pace {
  /** Finishes after the last step, instead of waiting for Enter. */
  readonly finishesAutomatically: boolean;
}

/**
 * Plays back a story, which is a scripted Raft lesson such as the guided tour. A `Film` is the
 * recording of the story's steps, and may still grow during playback.
 *
 * The player reuses the key bindings and the `Playback` state of the dashboard's slow-motion mode.
 * `Playback.episode` is the recording being played.
 */
export class StoryPlayer extends Page<"finished" | "left"> {
  readonly #options: PlayerOptions;
  #playback: Playback<Film>;
  /** The node whose page replaces the picture. */
  #openNodeId: NodeId | null = null;

  constructor(film: Film, options: PlayerOptions) {
    super();
    this.#options = options;
    this.#playback = startPlayback(film);
  }

  animate(elapsedMs: number): void {
    const before = this.#stoppingAtCaption(this.#playback);
    const { episode: film, playState, step } = before;
    if (playState === "paused" || film.steps.length === 0) return;
    const { waitsForEnter, finishesAutomatically } = this.#options;
    const next = advance(before, elapsedMs);
    this.#playback = next;
    if (waitsForEnter && film.steps[next.step]?.caption !== film.steps[step]?.caption) {
      this.#playback = { ...before, stepProgress: 1, playState: "paused" };
    } else if (playState === "playing" && hasEnded(next)) {
      // Playback may have caught up with a recording that is still growing. In that case, keep
      // playing.
      if (!film.isComplete) this.#playback = { ...next, playState };
      else if (finishesAutomatically && !waitsForEnter) this.end("finished");
    }
    this.notifyListeners();
  }

  protected pressKey(name: string): void {
    if (name === "tab") return this.#openNextNode();
    if (name === "escape" && this.#openNodeId !== null) {
      this.#openNodeId = null;
      return;
    }
    if (name === "q" || name === "escape") return this.end("left");
    if (name === "enter" || name === "n") return this.#continue();
    const playback = this.#playback;
    const { episode: film, stepProgress, playState } = playback;
    const action = bindingOf("slow", name)?.action;
    if (
      action === "pausePlayback" &&
      stepProgress >= 1 &&
      !(hasEnded(playback) && film.isComplete)
    ) {
      if (playState === "playing") this.#playback = { ...playback, playState: "paused" };
      else this.#continue();
    } else if (action !== undefined) this.#playback = handlePlaybackKey(action, name, playback);
  }

  protected body(size: ScreenSize, paint: Paint): readonly string[] {
    const { episode: film, step: stepIndex } = this.#playback;
    const step = film.steps[stepIndex];
    if (step === undefined) return wrapWords([`${film.name}: the nodes are starting…`], size);
    const frame = step.frameAt(messageProgress(this.#playback));
    const { columns, rows } = size;
    const title = `${step.isSimulated ? "SIMULATED · " : ""}${step.caption.title}`;
    if (columns < STORY_MIN_SCREEN_SIZE.columns || rows + 1 < STORY_MIN_SCREEN_SIZE.rows) {
      return wrapWords([title, ...step.caption.texts, frame.sentence], size);
    }
    const headerLines = [
      sceneHeader(frame.scene, { name: film.name, right: this.#positionLabel() }, columns, paint),
      ...captionLines({ ...step.caption, title }, columns, paint),
    ];
    const rest = { columns, rows: rows - headerLines.length };
    return [
      ...headerLines,
      ...(this.#nodePage(frame.scene, rest, paint) ?? stepLines(step, frame, rest, paint)),
    ];
  }

  #nodePage(scene: Scene, size: ScreenSize, paint: Paint): readonly string[] | null {
    const nodeIn = ({ nodes }: Scene) => nodes.find(({ id }) => id === this.#openNodeId);
    const node = nodeIn(scene);
    if (node === undefined) return null;
    const { episode: film, step: stepIndex } = this.#playback;
    const earlier = film.steps
      .slice(0, stepIndex)
      .flatMap(
        (step) => nodeIn(LAST_SCENES.getOrInsertComputed(step, () => step.frameAt(1).scene)) ?? [],
      );
    return storyNodePage({ scene, node, earlier }, size, paint);
  }

  #openNextNode(): void {
    const { episode: film, step } = this.#playback;
    const scene = film.steps[step]?.frameAt(1).scene;
    this.#openNodeId = scene === undefined ? null : nextNodeId(scene, this.#openNodeId);
  }

  protected keyHints(): string[] {
    const { playState, episode: film } = this.#playback;
    const isWaitingForNextStep =
      playState === "playing" && hasEnded(this.#playback) && !film.isComplete;
    return [
      isWaitingForNextStep ? "… the nodes work" : "Enter continues",
      playState === "playing" ? "space pause" : "space play",
      "←→ step",
      "Tab node",
      "- slower",
      "+ faster",
      "0 restart",
      "q leave",
    ];
  }

  #stoppingAtCaption(playback: Playback<Film>): Playback<Film> {
    const { episode: film, step, stepProgress, playState } = playback;
    const startsCaption =
      stepProgress === 0 && film.steps[step]?.caption !== film.steps[step - 1]?.caption;
    return this.#options.waitsAtCaptions === true && startsCaption && playState === "playing"
      ? { ...playback, playState: "stepping" }
      : playback;
  }

  #positionLabel(): string {
    const { episode: film, step, playState, speed } = this.#playback;
    const totalSuffix = film.isComplete ? `/${film.steps.length}` : "";
    return `${playState === "playing" ? "step" : "■ step"} ${step + 1}${totalSuffix}${speed === 1 ? "" : ` ${speed}x`}`;
  }

  #continue(): void {
    const playback = this.#playback;
    const isLast = playback.step >= playback.episode.steps.length - 1;
    if (isLast && playback.episode.isComplete) return this.end("finished");
    const next = isLast
      ? { ...playback, stepProgress: Math.min(1, playback.episode.steps.length) }
      : stepBy(playback, 1);
    this.#playback = { ...next, playState: "playing" };
  }
}
