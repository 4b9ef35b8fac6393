import type { Violations } from "@quorate/node/playback";
import { leadersIn } from "../../dash/diagram/scene-facts.ts";
import { type Caption, CAPTION_MAX_LENGTH } from "../../dash/story/caption.ts";
import type { Film, FilmStep } from "../../dash/story/film.ts";
import { isTransition } from "../../playback/trace-event.ts";
import { mainExchange } from "./main-exchange.ts";
import { findViolations } from "./run-properties.ts";
import {
  type Clip,
  type ClipOptions,
  StoryRecording,
  type RecordingOptions,
} from "./story-recording.ts";

/** Matches a caption that speaks of the logs, or of what only they show, such as the write `x=1`. */
const MENTIONS_LOGS =
  /\b(?:logs?|entry|entries|index|no-op|snapshots?|C_old|C_new)\b|commit|\w=\w/iu;

export interface CaptionOptions extends ClipOptions {
  /** A new title, shown with this caption and all later ones. */
  readonly title?: string;
  /**
   * The text that replaces the caption as soon as a node wins an election. The lesson must supply
   * the text in advance, because it cannot pause real nodes at that moment to change the caption.
   */
  readonly captionAfterElection?: string;
}

/**
 * Builds the animation (`Film`) of a scripted Raft lesson. While the lesson runs, a
 * `StoryRecording` records the cluster's events and turns them into short clips. This class adds
 * each clip to the film as one step, together with the current caption.
 */
export class FilmEditor implements Film {
  readonly name: string;
  readonly steps: FilmStep[] = [];
  isComplete = false;
  recording: StoryRecording = new StoryRecording({ ids: [] });
  #title: string;
  /** The current caption. Null while the lesson does setup work, which is left out of the film. */
  #caption: Caption | null = null;
  #captionOptions: CaptionOptions = {};
  #isLogsPanelShown = false;
  /** The runs that the film shows. A story may use several clusters, one after the other. */
  readonly #shownRuns = new Set<StoryRecording>();

  constructor(name: string, title: string) {
    this.name = name;
    this.#title = title;
  }

  /** Starts recording a new cluster. Its events are left out of the film until the next caption. */
  startRecording(options: RecordingOptions): void {
    this.recording = new StoryRecording(options);
    this.skipToNextCaption();
  }

  /** Leaves out everything up to the next caption. */
  skipToNextCaption(): void {
    this.#caption = null;
    this.#captionOptions = {};
  }

  /**
   * Shows a caption over a still picture, so that the viewer has time to read it. A long caption is
   * split into pages, with one step each. The last page stays on screen during the following steps.
   */
  showCaption(text: string, options: CaptionOptions = {}): void {
    this.#title = options.title ?? this.#title;
    this.#captionOptions = options;
    for (const page of paginate(text)) {
      this.#addStepWithNewCaption(this.recording.stillClip(), page);
    }
  }

  /**
   * Checks Raft's five properties on every run that the film shows. Adds a step for each run that
   * violates one, with that run's logs, and one step for all other runs. A recovery begins a new
   * run, so nothing is checked across it.
   * @returns the violations by real nodes
   */
  showProperties(): string[] {
    const runs = Array.from(this.#shownRuns, (run) => ({
      run,
      violations: findViolations(run.traceTailer),
    }));
    const unsafeRuns = runs.filter(({ violations }) => violations.size > 0);
    for (const { run, violations } of unsafeRuns) {
      const name = run.options.isSimulated === true ? "the run WITHOUT the rule" : "this run";
      const text = `Raft guarantees five properties. We have checked them on every recorded event of ${name}: those marked ✗ fail. In its logs, ! marks the conflicting entries.`;
      this.#addPropertiesStep(run, violations, text);
    }
    const safe = runs.findLast(({ violations }) => violations.size === 0);
    if (safe !== undefined) {
      const text = safeRunsCaption(safe.run.options, unsafeRuns.length > 0);
      this.#addPropertiesStep(safe.run, safe.violations, text);
    }
    return unsafeRuns
      .filter(({ run }) => run.options.isSimulated !== true)
      .flatMap(({ violations }) => [...violations.values()]);
  }

  /** Adds a caption over the last step's picture, which so stays on screen when the film ends. */
  showClosingCaption(title: string, text: string): void {
    const last = this.steps.at(-1);
    if (last === undefined) return;
    this.steps.push({ ...last, caption: { title, texts: [text] }, sentence: text });
  }

  /** Ends the film with a caption that explains why the lesson failed. */
  fail(reason: string): void {
    this.showCaption(reason, { title: `${this.name} has failed` });
    this.isComplete = true;
  }

  /** Adds steps to the film for the events recorded since the last call. */
  addPendingClips(): void {
    for (const clip of this.recording.takeClips(this.#captionOptions)) {
      const { captionAfterElection } = this.#captionOptions;
      if (
        captionAfterElection !== undefined &&
        clip.events.some((event) => isTransition(event, "won"))
      ) {
        this.#addStepWithNewCaption(clip, captionAfterElection);
      } else this.add(clip);
    }
  }

  add(...clips: readonly Clip[]): void {
    for (const clip of clips) this.#addStep(clip, "");
  }

  #addStepWithNewCaption(clip: Clip, text: string): void {
    this.#caption = { title: this.#title, texts: [text] };
    this.#addStep(clip, text);
  }

  #addPropertiesStep(run: StoryRecording, violations: Violations, text: string): void {
    this.steps.push({
      caption: { title: "The five properties", texts: [text] },
      sentence: [text, ...violations.values()].join(" "),
      isSimulated: run.options.isSimulated === true,
      exchange: null,
      violations,
      frameAt: run.stillClip().frameAt,
    });
  }

  #addStep({ events, frameAt }: Clip, newText: string): void {
    if (this.#caption === null) return;
    this.#shownRuns.add(this.recording);
    const { isSimulated = false } = this.recording.options;
    const frame = frameAt(1);
    if (newText === "" && frame.sentence === this.steps.at(-1)?.sentence) return;
    // Once the logs panel is shown, keep it for as long as there is a leader, because later
    // captions may refer to the logs.
    const needsLogs =
      frame.needsLogs ||
      this.#caption.texts.some((text) => MENTIONS_LOGS.test(text)) ||
      (this.#isLogsPanelShown && leadersIn(frame.scene).length > 0);
    this.#isLogsPanelShown = needsLogs;
    this.steps.push({
      caption: this.#caption,
      sentence: `${newText} ${frame.sentence}`.trim(),
      isSimulated,
      exchange: mainExchange(events, frame.sentence, this.recording.traceTailer),
      violations: null,
      frameAt: (progress) => ({ ...frameAt(progress), needsLogs }),
    });
  }
}

function safeRunsCaption({ isRecovered }: RecordingOptions, hasUnsafeRun: boolean): string {
  if (hasUnsafeRun) {
    return "In the rest of this story, the nodes follow the rule. There, all five properties hold at every recorded event.";
  }
  return isRecovered === true
    ? "Raft's five properties hold at every recorded event before the recovery, and at every one after it. They do NOT hold across it: a recovery is outside Raft, and can lose committed entries."
    : "Raft guarantees five properties at all times. We have checked them on every recorded event of this story, and all five hold.";
}

function paginate(text: string): string[] {
  const pages: string[] = [];
  const clauses = text
    .split(/(?<=\.) /u)
    .flatMap((sentence) =>
      sentence.length <= CAPTION_MAX_LENGTH ? [sentence] : sentence.split(/(?<=:) /u),
    );
  for (const clause of clauses) {
    const extendedPage = `${pages.at(-1)} ${clause}`;
    if (pages.length > 0 && extendedPage.length <= CAPTION_MAX_LENGTH) {
      pages[pages.length - 1] = extendedPage;
    } else pages.push(clause);
  }
  return pages;
}
