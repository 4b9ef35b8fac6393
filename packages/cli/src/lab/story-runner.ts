import type { NodeEventKind, NodeId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import { pastEvents } from "../cluster/events/past-events.ts";
import type { NarrationSink } from "./narration.ts";
import type { CaptionOptions } from "./film/film-editor.ts";
import type { ShownReply } from "./film/story-recording.ts";
import type { Daemons } from "./daemons.ts";
import { LabCluster } from "./lab-cluster.ts";
import { runLabProgram } from "../process/lab-program.ts";
import { legendFor, logLines, type NodeLogView } from "./log-picture.ts";

/** A scenario from the Raft paper, run on real nodes. */
export interface Story {
  readonly name: string;
  readonly title: string;
  /** The question that the story answers, in at most 58 characters. */
  readonly question: string;
  /** The Raft rule that the story demonstrates. */
  readonly rule: string;
  /** Further reading, usually a section of the paper or the dissertation. */
  readonly furtherReading: string;
  play(lab: StoryRunner): Promise<void>;
}

/**
 * A part of a story that runs in the simulator instead of on real nodes. The simulator can disable
 * the story's Raft rule, to show what goes wrong without it.
 */
export interface Simulation {
  readonly name: string;
  readonly rule: "with-rule" | "without-rule";
  /** One caption for each of the simulation's two phases. */
  readonly captions: readonly [string, string];
}

export function formatFurtherReading({ furtherReading }: Story): string {
  return `Read next: ${furtherReading}${furtherReading.includes("§") ? " (at raft.github.io)" : ""}`;
}

/** Rewrites a text for the animated view, which names configurations as the Raft paper does. */
export function toRaftPaperNotation(text: string): string {
  return text.replaceAll("old+new", "C_old,new").replaceAll("the new configuration", "C_new");
}

/**
 * Runs a story on a cluster, and prints the narration as text. The Raft logs, events and checked
 * facts in the narration all come from the running nodes.
 *
 * A story can also be played as an animation, by the subclass `RecordingStoryRunner`. The methods
 * that control the animation, such as `caption`, do nothing in this class.
 */
export class StoryRunner extends LabCluster {
  readonly #narration: NarrationSink;
  readonly #shownLegendSentences = new Set<string>();

  constructor(daemons: Daemons, narration: NarrationSink, signal: AbortSignal) {
    super(daemons, signal);
    this.#narration = narration;
  }

  /** @throws CommandError `checkFailed` if the outcome differs from the paper's. */
  async run(story: Story): Promise<void> {
    this.#narration.write({ kind: "title", text: `${story.name}: ${story.title}` });
    try {
      await story.play(this);
      await this.conclude(story);
    } finally {
      await this.close();
    }
  }

  protected conclude(story: Story): Promise<void> {
    this.say(`The rule: ${story.rule}`);
    this.say(formatFurtherReading(story));
    return Promise.resolve();
  }

  /** Sets the animation's caption for what happens next. A no-op in text mode. */
  caption(_text: string, _options?: CaptionOptions): Promise<void> {
    return Promise.resolve();
  }

  /** Omits everything up to the next caption from the animation. A no-op in text mode. */
  skipToNextCaption(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Call after a recovery from a lost quorum. The animation discards the old logs, because the
   * recovered cluster reuses their indexes and terms.
   */
  resetAfterRecovery(): void {}

  /**
   * Makes the animation draw a client's request to a node. The animation is built from the nodes'
   * event traces, so call this for a request that no trace records.
   */
  showRequest(_id: NodeId, _label: string): Promise<void> {
    return Promise.resolve();
  }

  /** Makes the animation draw the reply to the request of {@link showRequest}. */
  showReply(_id: NodeId, _reply: ShownReply): void {}

  say(text: string): void {
    this.#narration.write({ kind: "text", text });
  }

  /** Says `text` in text mode, and shows it as the animation's caption. */
  tell(text: string): Promise<void> {
    this.say(text);
    return this.caption(text);
  }

  /** Draws `logViews`, then pauses for the reader. The default is every node's log as last fetched. */
  async showLogs(
    logViews: readonly NodeLogView[] = this.logViews,
    kind: "logs" | "simulated" = "logs",
  ): Promise<void> {
    const text = logLines(logViews).join("\n");
    this.#narration.write({ kind, text });
    this.addLegend(...legendFor(text));
    await this.#narration.pause();
  }

  /**
   * Prints sentences that explain the notation in a drawing of the logs. Skips those that this
   * story has already shown.
   */
  addLegend(...sentences: readonly string[]): void {
    const newSentences = sentences.filter((sentence) => !this.#shownLegendSentences.has(sentence));
    for (const sentence of newSentences) this.#shownLegendSentences.add(sentence);
    if (newSentences.length > 0) {
      this.#narration.write({ kind: "legend", text: newSentences.join(" ") });
    }
  }

  /** Waits until `id` reports an event of this kind whose text contains `substring`, and quotes it. */
  async quoteNodeEvent(id: NodeId, kind: NodeEventKind, substring = ""): Promise<void> {
    this.#narration.write({
      kind: "quote",
      text: `${id} ${await this.untilReported(id, kind, substring)}`,
    });
  }

  /** Like {@link quoteNodeEvent}, but only returns the event's text. */
  async untilReported(id: NodeId, kind: NodeEventKind, substring: string): Promise<string> {
    let text = "";
    await this.poll(`${id} reports ${kind} ${substring}`, async () => {
      const events = await pastEvents(this.inspectionClient, this.daemons.addressOf(id));
      const event = events.findLast((one) => one.kind === kind && one.text.includes(substring));
      text = event?.text ?? "";
      return event !== undefined;
    });
    return text;
  }

  check(claim: string, holds: boolean): void {
    if (!holds) {
      throw new CommandError("checkFailed", `check failed: ${claim}`, {
        why: [logLines(this.logViews).join("\n")],
      });
    }
    this.#narration.write({ kind: "check", text: claim });
  }

  /** Runs the simulation, and returns the nodes' states after each of its two phases. */
  simulate({ name, rule }: Simulation): Promise<[NodeLogView[], NodeLogView[]]> {
    return runLabProgram("simulate", name, rule);
  }
}
