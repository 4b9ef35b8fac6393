/* Shows a protobuf reply as text. It has its own parser, so that the product's cannot hide a fault. */
import { type Field, Message } from "@quorate/wire/etcd";

interface Cursor {
  readonly bytes: Buffer;
  at: number;
}

/**
 * The text looks like the gateway's, so that the same masks fit both. But it loses nothing: fields
 * are shown in their order, also with a zero value, twice or unknown, and a padded varint is marked.
 */
export function protobufText(type: Message<unknown>, bytes: Buffer): string {
  const cursor = { bytes, at: 0 };
  const members: { name: string; isList: boolean; values: string[] }[] = [];
  while (cursor.at < bytes.length) {
    const [tag, tagMark] = varint(cursor);
    const field = type.fields.find(({ id, wireType }) => BigInt(id * 8 + wireType) === tag);
    const name = (field?.jsonName ?? `tag ${tag}`) + tagMark;
    const value = valueText(cursor, tag & 7n, field);
    const last = members.at(-1);
    if (last?.isList === true && last.name === name) last.values.push(value);
    else members.push({ name, isList: field?.isRepeated === true, values: [value] });
  }
  const texts = members.map(({ name, isList, values }) =>
    isList ? `"${name}":[${values.join(",")}]` : `"${name}":${values.join(",")}`,
  );
  return `{${texts.join(",")}}`;
}

function valueText(cursor: Cursor, wireType: bigint, field: Field | undefined): string {
  const [number, mark] = varint(cursor);
  if (wireType === 0n) {
    const isBool = field?.type === "bool" && number === 1n;
    return (isBool ? "true" : `"${BigInt.asIntN(64, number)}"`) + mark;
  }
  const start = cursor.at;
  cursor.at += Number(number);
  if (wireType !== 2n || cursor.at > cursor.bytes.length) throw new Error("a malformed reply");
  const bytes = cursor.bytes.subarray(start, cursor.at);
  if (field?.type instanceof Message) return protobufText(field.type, bytes) + mark;
  return JSON.stringify(bytes.toString(field?.type === "string" ? "latin1" : "base64")) + mark;
}

function varint(cursor: Cursor): [value: bigint, mark: string] {
  for (let value = 0n, shift = 0n; ; shift += 7n) {
    const byte = cursor.bytes.readUInt8(cursor.at++);
    value |= BigInt(byte & 127) << shift;
    if (byte < 128) return [value, byte === 0 && shift > 0n ? ` in ${shift / 7n + 1n} bytes` : ""];
  }
}
