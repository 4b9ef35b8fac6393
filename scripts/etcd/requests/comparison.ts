/* Sends the same bytes to etcd and to Quorate, and compares the replies. */
import { GRPC_PREFIX_BYTES, type Message, METHODS } from "@quorate/wire/etcd";
import type { SeededRandom } from "@quorate/wire/random";
import type { EtcdCall } from "../../../packages/node/test/limits/etcd-requests.ts";
import type { DifferenceName } from "../differences.ts";
import { oddJson } from "./odd-json.ts";
import { type Fields, oddProtobuf } from "./odd-protobuf.ts";
import { protobufText } from "./reply-text.ts";
import type { RawClient, RawRequest } from "./raw-client.ts";
import { masked, reasonToSkip, REFUSALS, toleratedBy } from "./tolerances.ts";

/** A request, and the call that it encodes. */
export interface Sent extends RawRequest {
  readonly message: Fields;
}

const FAILURES_MAX = 5;
const SHOWN_MAX = 2000;

export class Comparison {
  readonly etcd: RawClient;
  members: readonly RawClient[];
  /** The member that calls go to. Only there does a serializable read see the last write. */
  quorate: RawClient;
  replies = 0;
  errors = 0;
  /** How many replies each difference has explained. */
  readonly tolerated = new Map<DifferenceName, number>();
  readonly #random: SeededRandom;
  readonly #failures: string[] = [];

  constructor(random: SeededRandom, etcd: RawClient, members: readonly RawClient[]) {
    this.#random = random;
    this.etcd = etcd;
    this.members = members;
    this.quorate = random.pick(members);
  }

  /** The next call must be a linearizable read. */
  changeMember(): void {
    this.quorate = this.#random.pick(this.members);
  }

  encode([name, fields]: EtcdCall, api: Sent["api"], isModern = false): Sent {
    const type = METHODS[name].request as Message<unknown>;
    const message = fields as Fields;
    const random = this.#random;
    const bytes =
      api === "grpc"
        ? oddProtobuf(random, type, message)
        : Buffer.from(oddJson({ random, isModern }, type, message));
    return { api, name, message, messages: [bytes] };
  }

  /** Whether a generated call can be compared. `isRestricted`: its user is not root. */
  admits([name, message]: EtcdCall, isRestricted = false): boolean {
    const differs = reasonToSkip({ name, message: message as Fields }, isRestricted);
    if (differs !== null) this.note(differs);
    return differs === null;
  }

  /** Returns etcd's reply, or null if the call was not for etcd. */
  async call(
    call: EtcdCall,
    api = this.#random.pick<Sent["api"]>(["grpc", "json"]),
  ): Promise<string | null> {
    const isModern = api === "json" && this.#random.chance(0.15);
    const sent = this.encode(call, api, isModern);
    const ours = await this.quorate.ask(sent);
    // If etcd applied what Quorate refuses, all later replies would differ.
    const refusal = REFUSALS.find(({ quorate, when }) => quorate.test(ours) && when(sent));
    if (refusal !== undefined) {
      this.note(refusal.differs);
      return null;
    }
    let theirs = await this.etcd.ask(sent);
    if (
      isModern &&
      /^HTTP 400 [^]*(?:illegal base64|cannot unmarshal|invalid character)/u.test(theirs)
    ) {
      this.note("jsonInput");
      theirs = await this.etcd.ask(this.encode(call, api));
    }
    this.check(sent, theirs, ours);
    return theirs;
  }

  check(sent: Sent, theirs: string, ours: string): void {
    this.replies += 1;
    if (/^(?:status [1-9]|HTTP [^2])/mu.test(theirs)) this.errors += 1;
    const texts = [masked(theirs, sent), masked(ours, sent)] as const;
    const result = toleratedBy(sent, ...texts);
    if ("names" in result) for (const name of result.names) this.note(name);
    else this.fail(sent, ...result.rest);
  }

  note(name: DifferenceName): void {
    this.tolerated.set(name, (this.tolerated.get(name) ?? 0) + 1);
  }

  fail({ api, name, message, messages }: Sent, theirs: string, ours: string): void {
    let same = 0;
    while (same < theirs.length && theirs[same] === ours[same]) same += 1;
    const from = Math.max(0, same - 200);
    const type = METHODS[name].request as Message<unknown>;
    const plain = protobufText(type, type.frame(message as never).subarray(GRPC_PREFIX_BYTES));
    const lines = [
      `${name} over ${api}: ${shown(plain, 0)}`,
      `sent:    ${shown(Buffer.concat(messages).toString(api === "grpc" ? "hex" : "utf8"), 0)}`,
      `etcd:    ${shown(theirs, from)}`,
      `Quorate: ${shown(ours, from)}`,
    ];
    if (this.#failures.push(lines.join("\n")) >= FAILURES_MAX) this.assertEqual();
  }

  assertEqual(): void {
    if (this.#failures.length === 0) return;
    throw new Error(`differences that are not listed:\n\n${this.#failures.join("\n\n")}\n`);
  }
}

function shown(text: string, from: number): string {
  const short = text.slice(from).replaceAll(/(.{4})\1{8,}/gu, "$1…");
  return (from > 0 ? "…" : "") + short.slice(0, SHOWN_MAX).replaceAll("\n", " ⏎ ");
}
