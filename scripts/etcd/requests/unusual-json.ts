/* Encodes a message for the JSON gateway, with a random choice among valid but unusual spellings. */
import { type Field, Message } from "@quorate/wire/etcd";
import type { SeededRandom } from "@quorate/wire/random";
import { type Fields, isZero } from "./unusual-protobuf.ts";

const VARIATION_CHANCE = 0.15;

export interface JsonStyle {
  readonly random: SeededRandom;
  /** Also use the spellings that only etcd 3.6 and later accept: see the difference `jsonInput`. */
  readonly isModern: boolean;
}

export function encodeUnusualJson(
  style: JsonStyle,
  type: Message<unknown>,
  message: Fields,
): string {
  const { random } = style;
  const members = type.fields.flatMap((field) => {
    const value = message[field.name];
    const isLeftOut = field.isInOneOf
      ? value === undefined
      : isZero(value) && !random.chance(VARIATION_CHANCE);
    if (isLeftOut) return [];
    const camelCase = field.jsonName.replaceAll(/_(.)/gu, (_, next: string) => next.toUpperCase());
    return [`"${random.pick([field.jsonName, camelCase])}":${fieldText(style, field, value)}`];
  });
  if (random.chance(VARIATION_CHANCE)) {
    members.push(`"unknown":${random.pick(["null", "1.5e3", '"}"', '[{"key":[]}]', "true"])}`);
  }
  const space = random.chance(VARIATION_CHANCE) ? " \t\r\n" : "";
  return `${space}{${space}${random.shuffle(members).join(`,${space}`)}}${space}`;
}

function fieldText(style: JsonStyle, field: Field, value: unknown): string {
  const hasNoZero = field.type instanceof Message && !field.isRepeated;
  if (isZero(value) && !field.isInOneOf && (hasNoZero || style.random.chance(0.5))) return "null";
  if (!field.isRepeated) return valueText(style, field, value);
  return `[${((value ?? []) as unknown[]).map((item) => valueText(style, field, item)).join(",")}]`;
}

function valueText(style: JsonStyle, { type }: Field, value: unknown): string {
  const { random, isModern } = style;
  if (type instanceof Message) return encodeUnusualJson(style, type, value as Fields);
  if (typeof type !== "string") {
    const name = Object.keys(type.values).find((one) => type.values[one] === (value ?? 0));
    return JSON.stringify(name !== undefined && random.chance(0.5) ? name : (value ?? 0));
  }
  if (type === "bool") return String(value === true);
  if (type === "string") return quoted(random, (value ?? "") as string);
  if (type === "bytes") {
    const bytes = Buffer.from((value ?? "") as string);
    const padded = bytes.toString("base64");
    const modern = [bytes.toString("base64url"), padded.replaceAll("=", "")];
    return quoted(random, isModern ? random.pick([padded, ...modern]) : padded);
  }
  return integerText(style, type === "memberId", value);
}

function integerText({ random, isModern }: JsonStyle, isUnsigned: boolean, value: unknown): string {
  const bits = BigInt(typeof value === "string" ? `0x${value}` : ((value ?? 0) as number));
  const digits = String(isUnsigned ? bits : BigInt.asIntN(64, bits));
  const number = isModern ? digits + random.pick(["", ".0", "e0", ".00E+0"]) : digits;
  return random.chance(0.5) ? number : `"${number}"`;
}

/** Any character of a string may be escaped. */
function quoted(random: SeededRandom, text: string): string {
  if (text === "" || !random.chance(VARIATION_CHANCE)) return JSON.stringify(text);
  const first = (text.codePointAt(0) ?? 0).toString(16).padStart(4, "0");
  return `"\\u${first}${JSON.stringify(text.slice(1)).slice(1).replaceAll("/", "\\/")}`;
}
