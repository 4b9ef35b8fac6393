import { leadersIn } from "../../dash/diagram/scene-facts.ts";
import { type Caption, CAPTION_MAX_LENGTH } from "../../dash/story/caption.ts";
import type { Film, FilmStep } from "../../dash/story/film.ts";
import { isTurn } from "../../playback/trace-event.ts";
import { type Shot, type TakeOptions, Tape, type TapeOptions } from "./tape.ts";

export interface CaptionOptions extends TakeOptions {
  /** Replaces the title, from here on. */
  readonly title?: string;
  /** Takes the caption's place when a node wins an election. Real nodes cannot be stopped there. */
  readonly onceElected?: string;
}

/** Puts the shots of a story's clusters under its captions. */
export class FilmEditor implements Film {
  readonly name: string;
  readonly steps: FilmStep[] = [];
  isComplete = false;
  tape: Tape = new Tape({ ids: [] });
  #title: string;
  /** Null while the story prepares something that the viewer need not watch. */
  #caption: Caption | null = null;
  #options: CaptionOptions = {};
  #needsLogs = false;

  constructor(name: string, title: string) {
    this.name = name;
    this.#title = title;
  }

  /** Turns to a new cluster. Nothing of it is shown before the next caption. */
  changeTape(options: TapeOptions): void {
    this.tape = new Tape(options);
    this.skip();
  }

  /** Leaves out everything up to the next caption. */
  skip(): void {
    this.#caption = null;
    this.#options = {};
  }

  /** Adds a step for reading the text, or several if it is long. It stays above the next steps. */
  caption(text: string, options: CaptionOptions = {}): void {
    this.#title = options.title ?? this.#title;
    this.#options = options;
    for (const page of paginate(text)) this.#addCaptioned(this.tape.still(), page);
  }

  /** Ends the film with the reason why its story could not go on. */
  fail(reason: string): void {
    this.caption(reason, { title: `${this.name} has failed` });
    this.isComplete = true;
  }

  /** Adds the events that the tape has read. */
  cut(): void {
    for (const shot of this.tape.take(this.#options)) {
      const { onceElected } = this.#options;
      if (onceElected !== undefined && shot.events.some((event) => isTurn(event, "won"))) {
        this.#addCaptioned(shot, onceElected);
      } else this.add(shot);
    }
  }

  add(...shots: readonly Shot[]): void {
    for (const shot of shots) this.#addStep(shot, "");
  }

  #addCaptioned(shot: Shot, text: string): void {
    this.#caption = { title: this.#title, texts: [text] };
    this.#addStep(shot, text);
  }

  #addStep({ momentAt }: Shot, newText: string): void {
    if (this.#caption === null) return;
    const { isSimulated = false } = this.tape.options;
    const moment = momentAt(1);
    // Captions and checks refer to the logs, so once shown they stay until the next election.
    const needsLogs = moment.needsLogs || (this.#needsLogs && leadersIn(moment.scene).length > 0);
    this.#needsLogs = needsLogs;
    this.steps.push({
      caption: this.#caption,
      sentence: `${newText} ${moment.sentence}`.trim(),
      isSimulated,
      momentAt: (progress) => ({ ...momentAt(progress), needsLogs }),
    });
  }
}

function paginate(text: string): string[] {
  const pages: string[] = [];
  for (const clause of text.split(/(?<=[.:]) /u)) {
    const longer = `${pages.at(-1)} ${clause}`;
    if (pages.length > 0 && longer.length <= CAPTION_MAX_LENGTH) pages[pages.length - 1] = longer;
    else pages.push(clause);
  }
  return pages;
}
