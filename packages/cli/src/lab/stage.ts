import type { NodeEventKind, NodeId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import { pastEvents } from "../cluster/events/past-events.ts";
import type { Audience } from "../dash/narration/audience.ts";
import type { Daemons } from "./daemons.ts";
import { LabCluster } from "./lab-cluster.ts";
import { runLabProgram } from "../process/lab-program.ts";
import { legendOf, logLines, type NodePicture } from "./log-picture.ts";

/** A scenario from the Raft paper, run on real nodes. */
export interface Story {
  readonly name: string;
  readonly title: string;
  /** The Raft rule that the story demonstrates. */
  readonly rule: string;
  /** Further reading, usually a section of the paper or the dissertation. */
  readonly read: string;
  play(stage: Stage): Promise<void>;
}

/** A story's cluster and its narration. Logs, quotes and checks come from what the nodes report. */
export class Stage extends LabCluster {
  readonly #audience: Audience;
  readonly #explained = new Set<string>();

  constructor(daemons: Daemons, audience: Audience, signal: AbortSignal) {
    super(daemons, signal);
    this.#audience = audience;
  }

  /** @throws CommandError `checkFailed` if the outcome differs from the paper's. */
  async perform(story: Story): Promise<void> {
    this.#audience.hear({ kind: "title", text: `${story.name}: ${story.title}` });
    try {
      await story.play(this);
    } finally {
      await this.close();
    }
    this.say(`The rule: ${story.rule}`);
    this.say(`Read next: ${story.read}${story.read.includes("§") ? " (at raft.github.io)" : ""}`);
  }

  say(text: string): void {
    this.#audience.hear({ kind: "text", text });
  }

  /** Draws `pictures` (default: every log as of the last refresh), then pauses for the audience. */
  async show(
    pictures: readonly NodePicture[] = this.pictures,
    kind: "logs" | "simulated" = "logs",
  ): Promise<void> {
    const text = logLines(pictures).join("\n");
    this.#audience.hear({ kind, text });
    this.explain(...legendOf(text));
    await this.#audience.pause();
  }

  /** Adds legend sentences, skipping those that this story has already shown. */
  explain(...sentences: readonly string[]): void {
    const unexplained = sentences.filter((sentence) => !this.#explained.has(sentence));
    for (const sentence of unexplained) this.#explained.add(sentence);
    if (unexplained.length > 0) {
      this.#audience.hear({ kind: "legend", text: unexplained.join(" ") });
    }
  }

  /** Waits until `id` reports an event of this kind whose text contains `part`, and quotes it. */
  async quote(id: NodeId, kind: NodeEventKind, part = ""): Promise<void> {
    this.#audience.hear({
      kind: "quote",
      text: `${id} ${await this.untilReported(id, kind, part)}`,
    });
  }

  /** Like {@link quote}, but only returns the event's text. */
  async untilReported(id: NodeId, kind: NodeEventKind, part: string): Promise<string> {
    let text = "";
    await this.poll(`${id} reports ${kind} ${part}`, async () => {
      const events = await pastEvents(this.observer, this.daemons.addressOf(id));
      const event = events.findLast((one) => one.kind === kind && one.text.includes(part));
      text = event?.text ?? "";
      return event !== undefined;
    });
    return text;
  }

  check(claim: string, holds: boolean): void {
    if (!holds) {
      throw new CommandError("checkFailed", `check failed: ${claim}`, {
        why: [logLines(this.pictures).join("\n")],
      });
    }
    this.#audience.hear({ kind: "check", text: claim });
  }

  /** Runs a story in the simulator, which can disable a Raft rule. Returns its two scenes. */
  simulate(
    name: string,
    rule: "with-rule" | "without-rule",
  ): Promise<[NodePicture[], NodePicture[]]> {
    return runLabProgram("simulate", name, rule);
  }
}
