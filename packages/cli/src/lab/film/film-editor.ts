import { leadersIn } from "../../dash/diagram/scene-facts.ts";
import { type Caption, CAPTION_MAX_LENGTH } from "../../dash/story/caption.ts";
import type { Film, FilmStep } from "../../dash/story/film.ts";
import { isTransition } from "../../playback/trace-event.ts";
import {
  type Clip,
  type ClipOptions,
  StoryRecording,
  type RecordingOptions,
} from "./story-recording.ts";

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

  #addStep({ frameAt }: Clip, newText: string): void {
    if (this.#caption === null) return;
    const { isSimulated = false } = this.recording.options;
    const frame = frameAt(1);
    // Once the logs panel is shown, keep it for as long as there is a leader, because later
    // captions may refer to the logs.
    const needsLogs =
      frame.needsLogs || (this.#isLogsPanelShown && leadersIn(frame.scene).length > 0);
    this.#isLogsPanelShown = needsLogs;
    this.steps.push({
      caption: this.#caption,
      sentence: `${newText} ${frame.sentence}`.trim(),
      isSimulated,
      frameAt: (progress) => ({ ...frameAt(progress), needsLogs }),
    });
  }
}

function paginate(text: string): string[] {
  const pages: string[] = [];
  for (const clause of text.split(/(?<=[.:]) /u)) {
    const extendedPage = `${pages.at(-1)} ${clause}`;
    if (pages.length > 0 && extendedPage.length <= CAPTION_MAX_LENGTH) {
      pages[pages.length - 1] = extendedPage;
    } else pages.push(clause);
  }
  return pages;
}
