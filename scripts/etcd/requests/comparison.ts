/* Sends the same bytes to etcd and to Quorate, and compares the replies. */
import { GRPC_PREFIX_BYTES, type Message, METHODS } from "@quorate/wire/etcd";
import type { SeededRandom } from "@quorate/wire/random";
import type { EtcdCall } from "../../../packages/node/test/limits/etcd-requests.ts";
import type { DifferenceName } from "../differences.ts";
import { encodeUnusualJson } from "./unusual-json.ts";
import { type Fields, encodeUnusualProtobuf } from "./unusual-protobuf.ts";
import { protobufText } from "./reply-text.ts";
import type { RawClient, RawRequest } from "./raw-client.ts";
import { applyMasks, reasonToSkip, REFUSALS, explainDifferences } from "./tolerances.ts";

/** A request, and the call that it encodes. */
export interface EncodedCall extends RawRequest {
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

  encode([name, fields]: EtcdCall, api: EncodedCall["api"], isModern = false): EncodedCall {
    const type = METHODS[name].request as Message<unknown>;
    const message = fields as Fields;
    const random = this.#random;
    const bytes =
      api === "grpc"
        ? encodeUnusualProtobuf(random, type, message)
        : Buffer.from(encodeUnusualJson({ random, isModern }, type, message));
    return { api, name, message, messages: [bytes] };
  }

  /** Whether a generated call can be compared. `isRestricted`: its user is not root. */
  isComparable([name, message]: EtcdCall, isRestricted = false): boolean {
    const differs = reasonToSkip({ name, message: message as Fields }, isRestricted);
    if (differs !== null) this.note(differs);
    return differs === null;
  }

  /**
   * Returns etcd's reply, or null if Quorate rejected the call as a known difference, so that it
   * was not sent to etcd.
   */
  async call(
    call: EtcdCall,
    api = this.#random.pick<EncodedCall["api"]>(["grpc", "json"]),
  ): Promise<string | null> {
    const isModern = api === "json" && this.#random.chance(0.15);
    const encoded = this.encode(call, api, isModern);
    const quorateReply = await this.quorate.sendRequest(encoded);
    // If etcd applied what Quorate refuses, all later replies would differ.
    const refusal = REFUSALS.find(
      ({ quorate, when }) => quorate.test(quorateReply) && when(encoded),
    );
    if (refusal !== undefined) {
      this.note(refusal.differs);
      return null;
    }
    let etcdReply = await this.etcd.sendRequest(encoded);
    if (
      isModern &&
      /^HTTP 400 [^]*(?:illegal base64|cannot unmarshal|invalid character)/u.test(etcdReply)
    ) {
      this.note("jsonInput");
      etcdReply = await this.etcd.sendRequest(this.encode(call, api));
    }
    this.check(encoded, etcdReply, quorateReply);
    return etcdReply;
  }

  check(encoded: EncodedCall, etcdReply: string, quorateReply: string): void {
    this.replies += 1;
    if (/^(?:status [1-9]|HTTP [^2])/mu.test(etcdReply)) this.errors += 1;
    const texts = [applyMasks(etcdReply, encoded), applyMasks(quorateReply, encoded)] as const;
    const result = explainDifferences(encoded, ...texts);
    if ("names" in result) for (const name of result.names) this.note(name);
    else this.fail(encoded, ...result.rest);
  }

  note(name: DifferenceName): void {
    this.tolerated.set(name, (this.tolerated.get(name) ?? 0) + 1);
  }

  fail(
    { api, name, message, messages }: EncodedCall,
    etcdReply: string,
    quorateReply: string,
  ): void {
    let same = 0;
    while (same < etcdReply.length && etcdReply[same] === quorateReply[same]) same += 1;
    const from = Math.max(0, same - 200);
    const type = METHODS[name].request as Message<unknown>;
    const plain = protobufText(type, type.frame(message as never).subarray(GRPC_PREFIX_BYTES));
    const lines = [
      `${name} over ${api}: ${formatExcerpt(plain, 0)}`,
      `sent:    ${formatExcerpt(Buffer.concat(messages).toString(api === "grpc" ? "hex" : "utf8"), 0)}`,
      `etcd:    ${formatExcerpt(etcdReply, from)}`,
      `Quorate: ${formatExcerpt(quorateReply, from)}`,
    ];
    if (this.#failures.push(lines.join("\n")) >= FAILURES_MAX) this.assertEqual();
  }

  assertEqual(): void {
    if (this.#failures.length === 0) return;
    throw new Error(`differences that are not listed:\n\n${this.#failures.join("\n\n")}\n`);
  }
}

function formatExcerpt(text: string, from: number): string {
  const short = text.slice(from).replaceAll(/(.{4})\1{8,}/gu, "$1…");
  return (from > 0 ? "…" : "") + short.slice(0, SHOWN_MAX).replaceAll("\n", " ⏎ ");
}
