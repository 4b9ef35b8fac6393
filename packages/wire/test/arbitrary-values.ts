/* The values that the messages of arbitraries.ts are made of. */
import * as fc from "fast-check";

import type { MessageOf, MessageType, WaitingReason, WaitingStatus } from "../src/index.ts";

export type Shape<T> = { [K in keyof T]: fc.Arbitrary<T[K]> };

/** A record with the prototype of an object literal, as decoders build them. */
export function record<T>(shape: Shape<T>): fc.Arbitrary<T> {
  return fc.record(shape, { noNullPrototype: true }) as fc.Arbitrary<T>;
}

/** Messages with and without fields that are absent unless they are used. */
export function sometimesWith<M extends object>(
  plain: fc.Arbitrary<M>,
  more: fc.Arbitrary<object>,
): fc.Arbitrary<M> {
  return fc.oneof(
    plain,
    fc.tuple(plain, more).map(([one, fields]) => ({ ...one, ...fields })),
  );
}

export function message<T extends MessageType>(
  type: T,
  shape: Shape<Omit<MessageOf<T>, "type">>,
): fc.Arbitrary<MessageOf<T>> {
  return record({ type: fc.constant(type), ...shape }) as unknown as fc.Arbitrary<MessageOf<T>>;
}

export function orNull<T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | null> {
  return fc.option(arbitrary, { nil: null });
}

export const integer: fc.Arbitrary<number> = fc.oneof(
  fc.maxSafeNat(),
  fc.nat(300),
  fc.constantFrom(0, 127, 128, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1),
);
export const identifier: fc.Arbitrary<string> = fc.stringMatching(
  /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/u,
);
export const measure: fc.Arbitrary<number> = fc.double({ min: 0, max: 1e15, noNaN: true });

const SURROGATES_START = 0xd8_00;
const SURROGATES = 0x8_00;

/** As `unit: "binary"`, which first makes a table of all code points: 3 s for each process. */
const codePoint = fc.nat(0x10_ff_ff - SURROGATES).map(
  (place) => String.fromCodePoint(place < SURROGATES_START ? place : place + SURROGATES),
  (character) => {
    const [only, ...others] = typeof character === "string" ? character : [];
    const value = only?.codePointAt(0);
    if (value === undefined || others.length > 0) throw new Error("not one code point");
    return value < SURROGATES_START ? value : value - SURROGATES;
  },
);

/** A code point has at most two UTF-16 units. Text may lose a leading U+FEFF on its way. */
export function text(unitsMax: number, codePointsMin = 0): fc.Arbitrary<string> {
  return fc
    .string({ unit: codePoint, minLength: codePointsMin, maxLength: unitsMax / 2 })
    .filter((candidate) => !candidate.startsWith("\uFEFF"));
}

export const prose: fc.Arbitrary<string> = text(512);
export const name: fc.Arbitrary<string> = text(64, 1);
export const address: fc.Arbitrary<string> = fc.stringMatching(
  /^[a-z0-9.-]{1,60}:[1-9][0-9]{0,4}$/u,
);

/** Bytes up to `maxLength`, around the sizes where their encoding changes. */
export function bytes(maxLength = 600): fc.Arbitrary<Uint8Array> {
  return fc.oneof(
    fc.uint8Array({ maxLength: Math.min(maxLength, 24) }),
    fc
      .constantFrom(...[0, 1, 255, 256, 257, maxLength].filter((size) => size <= maxLength))
      .chain((size) => fc.uint8Array({ minLength: size, maxLength: size })),
  );
}

export const withRestore: fc.Arbitrary<object> = record({
  restore: record({
    backupId: identifier,
    sizeBytes: integer,
    revision: integer,
    replaces: fc.array(identifier, { maxLength: 3 }),
    addresses: fc.array(record({ id: identifier, address }), { maxLength: 3 }),
  }),
});

export const waitingStatus: fc.Arbitrary<WaitingStatus> = record({
  reason: fc.constantFrom<WaitingReason>("init", "quorum", "admission"),
  text: prose,
  name: identifier,
  initialCluster: fc.array(record({ id: identifier, address }), { maxLength: 3 }),
  reservation: orNull(
    sometimesWith(
      record({
        ballot: integer,
        founders: fc.array(record({ id: identifier, incarnation: identifier }), { maxLength: 3 }),
      }),
      withRestore,
    ),
  ),
});
