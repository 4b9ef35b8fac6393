import type { Principal } from "@quorate/wire";
import { DecodeError, decodePrincipals, encodePrincipals } from "@quorate/wire";
import { type Allocate, invalid } from "./command-parts.ts";
import { readUint32 } from "../encoding/integers.ts";
import type { DecodedCommand } from "./kv-command.ts";
import { TIME_BYTES, TIMED_VERSION } from "./time-codec.ts";

/*
 * Version 5 names the senders of a command of version 2, 3 or 4:
 *
 *   u8 5 | u8 1 | u32 length | MessagePack of the distinct principals | u32 count
 *   | for the command, or for each of its changes: u16 number of its principal (0: none) | the command
 */
export const PRINCIPALS_VERSION = 5;
const HEAD_BYTES = 6;

/**
 * A connection reuses one principal object for its requests, so each principal's serialized map key
 * is cached.
 */
const PRINCIPAL_KEYS = new WeakMap<Principal, string>();

/** Prefixes `command` with its senders. If there are none, returns it unchanged. */
export function withPrincipals(
  command: Uint8Array,
  senders: readonly { readonly principal?: Principal | null }[],
  allocate: Allocate,
): Uint8Array {
  if (senders.every(({ principal = null }) => principal === null)) return command;
  const distinct: Principal[] = [];
  const numberOf = new Map<string, number>();
  const numbers = senders.map(({ principal = null }) => {
    if (principal === null) return 0;
    const text = principalKey(principal);
    if (!numberOf.has(text)) numberOf.set(text, distinct.push(principal));
    return numberOf.get(text) ?? 0;
  });
  const table = encodePrincipals(distinct);
  const numbersAt = HEAD_BYTES + table.length + 4;
  const commandAt = numbersAt + 2 * numbers.length;
  const data = allocate(commandAt + command.length);
  const view = new DataView(data.buffer, data.byteOffset, data.length);
  view.setUint8(0, PRINCIPALS_VERSION);
  view.setUint8(1, 1);
  view.setUint32(2, table.length);
  data.set(table, HEAD_BYTES);
  view.setUint32(numbersAt - 4, numbers.length);
  numbers.forEach((number, at) => view.setUint16(numbersAt + 2 * at, number));
  data.set(command, commandAt);
  return data;
}

function principalKey(principal: Principal): string {
  let text = PRINCIPAL_KEYS.get(principal);
  if (text === undefined) {
    text = Buffer.from(encodePrincipals([principal])).toString("latin1");
    PRINCIPAL_KEYS.set(principal, text);
  }
  return text;
}

/**
 * Decodes a command and attaches its principals. Changes with the same principal share one object.
 * `decodeInner` must return a new object, because this function modifies it.
 */
export function decodeWithPrincipals(
  data: Uint8Array,
  decodeInner: (data: Uint8Array) => DecodedCommand,
): DecodedCommand {
  const numbersAt = HEAD_BYTES + readUint32(data, 2) + 4;
  const count = readUint32(data, numbersAt - 4);
  const commandAt = numbersAt + 2 * count;
  const isWhole = data[1] === 1 && commandAt < data.length;
  const principals = isWhole ? readPrincipals(data.subarray(HEAD_BYTES, numbersAt - 4)) : null;
  if (principals === null) return MALFORMED;
  const command = decodeInner(data.subarray(commandAt));
  if (command.kind === "invalid") return command;
  const senders: readonly { principal?: Principal | null }[] =
    command.kind === "changes" || command.kind === "mixedChanges" ? command.changes : [command];
  if (senders.length !== count) return MALFORMED;
  let at = numbersAt;
  for (const sender of senders) {
    const number = ((data[at] ?? 0) << 8) | (data[at + 1] ?? 0);
    const principal = principals[number - 1];
    if (principal !== undefined) sender.principal = principal;
    else if (number !== 0) return MALFORMED;
    at += 2;
  }
  return command;
}

/** Where the command starts, after its time and its senders if it has any. */
export function commandOffset(data: Uint8Array): number {
  const at = data[0] === TIMED_VERSION ? TIME_BYTES : 0;
  if (data[at] !== PRINCIPALS_VERSION) return at;
  const countAt = at + HEAD_BYTES + readUint32(data, at + 2);
  return countAt + 4 + 2 * readUint32(data, countAt);
}

const MALFORMED = invalid("the principals of the command are malformed");

function readPrincipals(table: Uint8Array): Principal[] | null {
  try {
    return decodePrincipals(table);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
