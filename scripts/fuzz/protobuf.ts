/* Mutations of a protobuf message that keep the lengths of the enclosing messages right. */
import type { SeededRandom } from "@quorate/wire/random";
import { repeatToSize } from "./amplifiers.ts";
import { concatBytes } from "./mutations.ts";
import type { Amplifier, Mutation } from "./target.ts";

interface Field {
  readonly tag: Uint8Array;
  /** The whole field, with its tag. */
  readonly bytes: Uint8Array;
  /** Null unless it has a length. */
  readonly content: Uint8Array | null;
}

type Change = (field: Field) => Uint8Array;

const NOTHING = new Uint8Array(0);
const HOSTILE_VARINTS = ["00", "7f", "ffffffff0f", "ffffffffffffffff7f", "ffffffffffffffffff01"]
  .concat("80808080808080808001", "80".repeat(12))
  .map((hex) => Buffer.from(hex, "hex"));

export const PROTOBUF_MUTATIONS: readonly Mutation[] = [
  (message, random) => changeField(message, random, () => NOTHING),
  (message, random) => changeField(message, random, ({ bytes }) => concatBytes([bytes, bytes])),
  (message, random, other) => changeField(message, random, ({ tag }) => withContent(tag, other)),
  // A number, or a length that is wrong.
  (message, random) =>
    changeField(message, random, ({ tag, content }) =>
      concatBytes([tag, random.pick(HOSTILE_VARINTS), content ?? NOTHING]),
    ),
  // Another field number, or another wire type.
  (message, random) =>
    changeField(message, random, ({ tag, bytes }) =>
      concatBytes([varint(random.below(128)), bytes.subarray(tag.length)]),
    ),
];

export const PROTOBUF_AMPLIFIERS: readonly Amplifier[] = [
  (message, random, bytes) =>
    changeField(message, random, (field) => repeatToSize(field.bytes, bytes)),
  (message, random, bytes) =>
    changeField(message, random, (field) => {
      const smallest = field.content === null ? field.bytes : withContent(field.tag, NOTHING);
      return repeatToSize(smallest, bytes);
    }),
  (message, random, bytes) =>
    changeField(message, random, (field) => nestField(field, random, bytes)),
  // The start of a group, which a decoder skips by recursion.
  (message, random, bytes) =>
    changeField(message, random, () => repeatToSize(Uint8Array.of(0x7b), bytes)),
];

/** Replaces one field, at any depth. */
function changeField(message: Uint8Array, random: SeededRandom, change: Change): Uint8Array {
  const fields = parseFields(message);
  if (fields.length === 0) return message;
  const chosen = random.pick(fields);
  const { tag, content } = chosen;
  const descends = content !== null && parseFields(content).length > 0 && random.chance(0.5);
  const changed = descends
    ? withContent(tag, changeField(content, random, change))
    : change(chosen);
  return concatBytes(fields.map((field) => (field === chosen ? changed : field.bytes)));
}

/** Wraps a field in its own tag and one of its children's, in turn, as in a transaction in a transaction. */
function nestField(field: Field, random: SeededRandom, bytes: number): Uint8Array {
  const children = parseFields(field.content ?? NOTHING);
  const tags = [children.length === 0 ? field.tag : random.pick(children).tag, field.tag];
  const parts = [field.bytes];
  for (let length = field.bytes.length; length < bytes;) {
    for (const tag of tags) {
      const head = Uint8Array.of(...tag, ...varint(length));
      parts.push(head);
      length += head.length;
    }
  }
  return concatBytes(parts.toReversed());
}

/** Empty unless all of `message` is fields of the two wire types that etcd uses. */
function parseFields(message: Uint8Array): Field[] {
  const fields: Field[] = [];
  for (let at = 0; at < message.length;) {
    const tag = varintAt(message, at);
    const next = varintAt(message, tag.end);
    const hasLength = tag.value % 8 === 2;
    const end = next.end + (hasLength ? next.value : 0);
    if (!(end <= message.length) || (!hasLength && tag.value % 8 !== 0)) return [];
    fields.push({
      tag: message.subarray(at, tag.end),
      bytes: message.subarray(at, end),
      content: hasLength ? message.subarray(next.end, end) : null,
    });
    at = end;
  }
  return fields;
}

function withContent(tag: Uint8Array, content: Uint8Array): Uint8Array {
  return concatBytes([tag, varint(content.length), content]);
}

function varintAt(bytes: Uint8Array, start: number): { value: number; end: number } {
  let value = 0;
  for (let at = start; ; at++) {
    const byte = bytes[at] ?? 0;
    value += (byte % 128) * 128 ** (at - start);
    if (byte < 128) return { value, end: at + 1 };
  }
}

function varint(value: number): Uint8Array {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest >>>= 7) bytes.push(128 + (rest % 128));
  return Uint8Array.of(...bytes, rest);
}
