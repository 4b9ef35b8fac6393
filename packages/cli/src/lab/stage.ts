import type { NodeEventKind, NodeId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import { pastEvents } from "../cluster/past-events.ts";
import type { Daemons } from "./daemons.ts";
import { LabCluster } from "./lab-cluster.ts";
import { runLabProgram } from "./lab-program.ts";
import { legendOf, logLines, type NodePicture } from "./log-picture.ts";
import type { Audience, Story } from "./story.ts";

/** A story's cluster, and the means to tell of it. Logs, quotes and checks are what the nodes report. */
export class Stage extends LabCluster {
  readonly #audience: Audience;
  readonly #explained = new Set<string>();

  constructor(daemons: Daemons, audience: Audience, signal: AbortSignal) {
    super(daemons, signal);
    this.#audience = audience;
  }

  /** @throws CommandError `checkFailed` where the outcome is not the paper's. */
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

  /** Draws every log as of the last look, or `pictures`; then the audience may take its time. */
  async show(
    pictures: readonly NodePicture[] = this.pictures,
    kind: "logs" | "simulated" = "logs",
  ): Promise<void> {
    const text = logLines(pictures).join("\n");
    this.#audience.hear({ kind, text });
    this.explain(...legendOf(text));
    await this.#audience.pause();
  }

  /** Tells those of these sentences that this story has not told yet. */
  explain(...sentences: readonly string[]): void {
    const untold = sentences.filter((sentence) => !this.#explained.has(sentence));
    for (const sentence of untold) this.#explained.add(sentence);
    if (untold.length > 0) this.#audience.hear({ kind: "legend", text: untold.join(" ") });
  }

  /** Waits until `id` has told of such an event, and repeats its words. */
  quote(id: NodeId, kind: NodeEventKind, part = ""): Promise<void> {
    return this.poll(`${id} tells of ${kind} ${part}`, async () => {
      const events = await pastEvents(this.observer, this.daemons.addressOf(id));
      const event = events.findLast((one) => one.kind === kind && one.text.includes(part));
      if (event !== undefined) this.#audience.hear({ kind: "quote", text: `${id} ${event.text}` });
      return event !== undefined;
    });
  }

  check(claim: string, holds: boolean): void {
    if (!holds) {
      throw new CommandError("checkFailed", `it does not hold that ${claim}`, {
        why: [logLines(this.pictures).join("\n")],
      });
    }
    this.#audience.hear({ kind: "check", text: claim });
  }

  /** The two moments of a story in the simulator, where a rule can be left out. */
  simulate(
    name: string,
    rule: "with-rule" | "without-rule",
  ): Promise<[NodePicture[], NodePicture[]]> {
    return runLabProgram("simulate", name, rule);
  }
}
