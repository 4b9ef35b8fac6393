import { setTimeout as sleep } from "node:timers/promises";
import type { AimedFault, NodeId } from "@quorate/wire";

import type { Cast, Daemons } from "../daemons.ts";
import type { NodePicture } from "../log-picture.ts";
import { readNext, type Simulation, Stage, type Story } from "../stage.ts";
import type { CaptionOptions, FilmEditor } from "./film-editor.ts";
import { addSimulation } from "./simulated-film.ts";

/** Longer than a disk write, so that followers answer in step and no one of them falls a round behind. */
const DELAY_MS = 60;

/** The nodes are at rest when no news has arrived for a few message delays. */
const REST = { quietMs: 150, roundsMax: 40 } as const;

/** Runs a story at the nodes' own speed, and records it for the player. It prints nothing. */
export class FilmedStage extends Stage {
  readonly #film: FilmEditor;
  /** Checks that have passed, on events that are not in the film yet. */
  readonly #claims: string[] = [];

  constructor(daemons: Daemons, film: FilmEditor, signal: AbortSignal) {
    super(daemons, { hear: () => undefined, pause: () => Promise.resolve() }, signal);
    this.#film = film;
  }

  override async begin(cast: Cast): Promise<void> {
    await this.#cut();
    this.#film.changeTape({ ids: [] });
    await super.begin({ ...cast, isPlain: cast.preVotes === undefined });
    const isSlow = cast.isSlow === true;
    this.#film.changeTape({
      ids: this.daemons.ids,
      isSlow,
      showsPreVotes: cast.preVotes === "shown",
    });
  }

  override async caption(text: string, options?: CaptionOptions): Promise<void> {
    await this.#cut();
    this.#film.caption(text, options);
    await this.#pace(DELAY_MS);
  }

  override async skip(): Promise<void> {
    await this.#cut();
    this.#film.skip();
    await this.#pace(0);
  }

  override newLineage(): void {
    this.#film.changeTape(this.#film.tape.options);
  }

  override async showRequest(id: NodeId, label: string): Promise<void> {
    await this.#cut();
    this.#film.add(this.#film.tape.request(id, label));
  }

  override show(): Promise<void> {
    return this.#cut();
  }

  override check(claim: string, holds: boolean): void {
    super.check(claim, holds);
    this.#claims.push(claim);
  }

  /** A trace ends with its process, so it is read first. */
  override async kill(id: NodeId): Promise<void> {
    await this.#cut();
    await super.kill(id);
    this.#film.add(...this.#film.tape.crash([id]));
  }

  override async cutOff(...side: readonly NodeId[]): Promise<void> {
    await this.#cut();
    await super.cutOff(...side);
    this.#film.add(this.#film.tape.partition(side));
  }

  override async aim(id: NodeId, fault: AimedFault): Promise<() => Promise<void>> {
    const { tape } = this.#film;
    const remove = await super.aim(id, fault);
    const holdsPeers =
      fault.kind === "gate" && fault.action === "hold" && fault.message !== "PutReply";
    if (holdsPeers || fault.kind === "link") tape.hasLateMessages = true;
    if (fault.kind !== "link") return remove;
    this.#film.add(tape.delay(id, fault.peer, fault.delayMs));
    return async () => {
      await this.#cut();
      await remove();
      this.#film.add(tape.partition([]));
    };
  }

  /** A node that has missed a term first campaigns for that one, and needs another attempt. */
  override async campaign(id: NodeId): Promise<void> {
    if (!this.isPlain) return await super.campaign(id);
    // A node that has restarted has forgotten its delays.
    await this.delayMessages();
    await this.refresh();
    const term = Math.max(...this.nodes.map(({ currentTerm }) => currentTerm));
    while (this.node(id).currentTerm <= term && this.node(id).role !== "leader") {
      await this.timeOut(id);
      await this.#readUntilRest();
      await this.refresh();
    }
  }

  override until(what: string, holds: () => boolean): Promise<void> {
    return super.until(what, () => {
      const { tape } = this.#film;
      if (tape.options.isSlow === true) {
        const timers = this.nodes.map(
          ({ nodeId, electionTimerLeft: left, electionTimerMs, electionTimeoutMs }) =>
            [
              nodeId,
              left === null
                ? null
                : { leftMs: left * (electionTimerMs ?? 0), longestMs: 2 * electionTimeoutMs },
            ] as const,
        );
        tape.sampleTimers(Date.now(), new Map(timers));
      }
      return holds();
    });
  }

  override async simulate(simulation: Simulation): Promise<[NodePicture[], NodePicture[]]> {
    await this.#cut();
    return await addSimulation(this.#film, simulation);
  }

  protected override async conclude(story: Story): Promise<void> {
    await this.caption(story.rule, { title: "The rule" });
    if (!this.isSlow) {
      this.#film.caption(readNext(story), { title: "The outcome matches the paper" });
    }
  }

  async #pace(delayMs: number): Promise<void> {
    if (this.isPlain && !this.isSlow) await this.delayMessages(delayMs);
  }

  /** Brings the film up to date. */
  async #cut(): Promise<void> {
    const film = this.#film;
    const { ids, isSimulated = false } = film.tape.options;
    if (ids.length > 0 && !isSimulated) {
      // For the timers. Other stories check the statuses that they have waited for, so those must stay.
      if (this.isSlow) await this.refresh();
      await (this.isSlow ? this.#read() : this.#readUntilRest());
      film.cut();
      film.add(...film.tape.crash(ids.filter((id) => !this.daemons.up.includes(id))));
    }
    for (const claim of this.#claims.splice(0)) film.add(film.tape.still(`Checked: ${claim}.`));
  }

  /** Otherwise a message that is on its way would be taken for lost. */
  async #readUntilRest(): Promise<void> {
    for (let [round, before] = [0, -1]; round < REST.roundsMax; round += 1) {
      await this.#read();
      const { pendingCount } = this.#film.tape;
      if (pendingCount === before) return;
      before = pendingCount;
      await sleep(REST.quietMs);
    }
  }

  #read(): Promise<void> {
    const { follower } = this.#film.tape;
    return this.poll("the traces are read", async () => {
      await Promise.all(
        this.daemons.up.map((id) =>
          follower.read(id, this.observer.inspect(this.daemons.addressOf(id))),
        ),
      );
      return true;
    });
  }
}
