import type { LogEntry, NodeId, RaftMessage } from "@quorate/wire";
import { decodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import type { Posted } from "../../src/sim/stepped/cluster.ts";
import { Cluster } from "../../src/sim/stepped/cluster.ts";
import { TICKS } from "../harness/hand-driven/server-under-test.ts";
import { messageText } from "./message-text.ts";
import { diskText, serverText } from "./server-text.ts";

const ELECTION: ReadonlySet<RaftMessage["type"]> = new Set([
  "PreVote",
  "PreVoteReply",
  "RequestVote",
  "RequestVoteReply",
]);

/** A cluster that tells what happens as lines. */
export class ScenarioCluster extends Cluster {
  readonly #led = new Set<string>();
  readonly #shown = new Map<NodeId, string>();
  #lines: string[] = [];
  #lastTold = 0;

  override say(line: string): void {
    this.#lines.push(line);
  }

  /** What was told since the last call, and the servers that have changed. */
  takeLines(): string[] {
    for (const id of this.ids) {
      const text = this.status(id);
      if (text !== this.#shown.get(id)) this.say(text);
      this.#shown.set(id, text);
    }
    const lines = this.#lines;
    this.#lines = [];
    return lines;
  }

  status(id: NodeId): string {
    const { isUp, core, disk } = this.server(id);
    return isUp ? serverText(id, core) : diskText(id, disk);
  }

  /** Told once for each entry, of whoever applies it first. */
  override entryApplied(id: NodeId, entry: LogEntry, result: KvResult | null): void {
    if (entry.index <= this.#lastTold) return;
    this.#lastTold = entry.index;
    if (result === null || isPlain(entry)) return;
    this.say(`${id} applies ${entry.index}: ${resultText(result)}`);
  }

  override stepped(id: NodeId): void {
    const { role, currentTerm } = this.view(id);
    const name = `${id} of term ${currentTerm}`;
    if (role !== "leader" || this.#led.has(name)) return;
    this.#led.add(name);
    this.say(`${id} is elected in term ${currentTerm}`);
  }

  /** Delivers a message, and tells it. */
  show(posted: Posted): void {
    const { from, to, message } = posted;
    this.say(`${from} -> ${to} ${messageText(message)}${this.isLost(posted) ? " (lost)" : ""}`);
    this.deliver(posted);
  }

  override elect(id: NodeId): void {
    if (!this.campaign(id)) this.say(`${id} is not elected`);
  }

  /** Lets time pass for `id` alone until it asks for pre-votes. */
  startCampaign(id: NodeId): void {
    const asked = (): number =>
      this.network.filter(({ from, message }) => from === id && message.type === "PreVote").length;
    const [askedBefore, { currentTerm }] = [asked(), this.view(id)];
    for (let ticks = 0; ticks <= 2 * TICKS.electionTicks; ticks += 1) {
      this.step(id, (core) => core.tick());
      if (asked() > askedBefore || this.view(id).currentTerm > currentTerm) return;
    }
    this.say(`${id} does not campaign`);
  }

  /** `id` campaigns and wins; only elections' messages move. What else it sends stays on its way. */
  win(id: NodeId): void {
    // A server that is behind learns the current term from its first try.
    for (let tries = 0; tries < 3; tries += 1) {
      this.startCampaign(id);
      this.holds = ({ message }) => !ELECTION.has(message.type);
      this.settle();
      this.holds = () => false;
      if (this.view(id).role === "leader") return;
    }
    this.say(`${id} is not elected`);
  }
}

/** A change in no session goes without saying. */
function isPlain({ data }: LogEntry): boolean {
  const command = decodeCommand(data);
  return (command.kind === "put" || command.kind === "delete") && command.session === null;
}

function resultText(result: KvResult): string {
  switch (result.kind) {
    case "put":
    case "deleted":
      return `${result.kind}, revision ${result.revision}`;
    case "invalid":
      return result.reason;
    case "conditionFailed":
      return `the key is at revision ${result.currentRevision}`;
    case "sessionOpened":
      return `session ${result.sessionId} begins`;
    case "sessionKept":
      return `session ${result.sessionId} goes on`;
    case "sessionClosed":
      return `session ${result.sessionId} ends`;
    case "sessionExpired":
      return `session ${result.sessionId} is over: nothing is done`;
    case "serialDropped":
      return `serial ${result.serial} is answered already: nothing is done`;
    case "sessionFull":
      return `${result.outstanding} answers are outstanding: nothing is done`;
    default:
      return `${result.kind}, revision ${result.revision}`;
  }
}
