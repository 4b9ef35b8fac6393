/*
 * Connection-level messages. Their fields, after the type code:
 *
 *   Hello         protocolVersion, clusterId|nil, from, to|nil, role, incarnation|nil, bootId,
 *                 advertiseAddress|nil, softwareVersion, capabilities, bootNumber|nil,
 *                 configurationIndex|nil, origin|nil, isEmpty, acquaintances|nil (arrays of
 *                 identifier and incarnation), epochs|nil (arrays of number, id and revision),
 *                 replaces|nil, etcdUrl|nil, standing|nil (term, votedFor|nil, lastIndex),
 *                 acknowledged|nil (the same, and commitIndex), revision|nil, hasLeader,
 *                 newestLevel|nil, heldLevel|nil, versionsMaxBytes|nil
 *   HistoryUpdate origin|nil, epochs, replaces|nil
 *   HelloRefused  code, message, remedy, replaces|nil, isCopy
 *   Ping          nonce
 *   Pong          nonce, busyMs (optional)
 *   Fragment      isFirst, roundTripMs, data
 */
import type { Fragment } from "../fragment.ts";
import type { Acknowledged, ConnectionRole, Hello, HelloRefused, Standing } from "../hello.ts";
import { HELLO_REFUSAL_CODES } from "../hello.ts";
import type { Epoch, HistoryUpdate } from "../history-update.ts";
import { EPOCHS_MAX } from "../history-update.ts";
import { olderNeedsTls } from "../older-texts.ts";
import type { Ping, Pong } from "../ping.ts";
import {
  asAddress,
  asArray,
  asBoolean,
  asBytes,
  asIdentifier,
  asIdentifierOrNull,
  asInteger,
  asIntegerOrNull,
  asName,
  asText,
  asUrl,
  asWord,
  badField,
  cutText,
  orNull,
  TEXT_MAX_UNITS,
} from "./checks.ts";
import type { Codec, Fields } from "./codec.ts";
import { fieldOr, withoutDefaults } from "./codec.ts";
import { asFounders, asReplaces, foundersToFields } from "./configuration.ts";
import { plainCodec } from "./plain-codec.ts";

const ROLES: readonly ConnectionRole[] = ["peer", "client"];
const CAPABILITIES_MAX = 16;
/** From `bootNumber` on. */
const HELLO_DEFAULTS = [
  null,
  null,
  null,
  false,
  null,
  null,
  null,
  null,
  null,
  null,
  null,
  false,
  null,
  null,
  null,
];

export const helloCodec: Codec<Hello> = {
  code: 0x01,
  toFields: (m, code) => {
    const { protocolVersion, clusterId, from, to, role, incarnation, bootId } = m;
    const who = [clusterId, from, to, role, incarnation, bootId, m.advertiseAddress];
    const what = [m.softwareVersion, m.capabilities, m.bootNumber, m.configurationIndex];
    const known = m.acquaintances === undefined ? null : foundersToFields(m.acquaintances);
    const log = [m.origin ?? null, m.isEmpty ?? false, known, m.epochs?.map(epochFields) ?? null];
    const later = [m.replaces ?? null, m.etcdUrl ?? null];
    const promises = [standingFields(m.standing), standingFields(m.acknowledged)];
    const lineage = [m.revision ?? null, m.hasLeader ?? false];
    const levels = [m.newestLevel ?? null, m.heldLevel ?? null];
    const appended = [
      ...log,
      ...later,
      ...promises,
      ...lineage,
      ...levels,
      m.versionsMaxBytes ?? null,
    ];
    return withoutDefaults([code, protocolVersion, ...who, ...what, ...appended], HELLO_DEFAULTS);
  },
  fromFields: decodeHello,
};

function decodeHello(fields: Fields): Hello {
  const role = asWord(fields[5], "Hello.role", ROLES);
  const advertiseAddress =
    fields[8] === null ? null : asAddress(fields[8], "Hello.advertiseAddress");
  const origin = asIdentifierOrNull(fieldOr(fields, 13, null), "Hello.origin");
  const isEmpty = asBoolean(fieldOr(fields, 14, false), "Hello.isEmpty");
  const acquaintances = orNull(asFounders)(fieldOr(fields, 15, null), "Hello.acquaintances");
  const epochs = orNull(asEpochs)(fieldOr(fields, 16, null), "Hello.epochs");
  const etcdUrl = orNull(asUrl)(fieldOr(fields, 18, null), "Hello.etcdUrl");
  const standing = orNull(asStanding)(fieldOr(fields, 19, null), "Hello.standing");
  const acknowledged = orNull(asAcknowledged)(fieldOr(fields, 20, null), "Hello.acknowledged");
  const revision = asIntegerOrNull(fieldOr(fields, 21, null), "Hello.revision");
  const hasLeader = asBoolean(fieldOr(fields, 22, false), "Hello.hasLeader");
  const newestLevel = asIntegerOrNull(fieldOr(fields, 23, null), "Hello.newestLevel");
  const heldLevel = asIntegerOrNull(fieldOr(fields, 24, null), "Hello.heldLevel");
  const versionsMaxBytes = asIntegerOrNull(fieldOr(fields, 25, null), "Hello.versionsMaxBytes");
  return {
    type: "Hello",
    protocolVersion: asInteger(fields[1], "Hello.protocolVersion"),
    clusterId: asIdentifierOrNull(fields[2], "Hello.clusterId"),
    from: role === "peer" ? asIdentifier(fields[3], "Hello.from") : asName(fields[3], "Hello.from"),
    to: asIdentifierOrNull(fields[4], "Hello.to"),
    role,
    incarnation: asIdentifierOrNull(fields[6], "Hello.incarnation"),
    bootId: asIdentifier(fields[7], "Hello.bootId"),
    advertiseAddress,
    softwareVersion: asName(fields[9], "Hello.softwareVersion"),
    capabilities: asCapabilities(fields[10]),
    bootNumber: asIntegerOrNull(fieldOr(fields, 11, null), "Hello.bootNumber"),
    configurationIndex: asIntegerOrNull(fieldOr(fields, 12, null), "Hello.configurationIndex"),
    ...(origin === null ? {} : { origin }),
    ...(isEmpty ? { isEmpty } : {}),
    ...(acquaintances === null ? {} : { acquaintances }),
    ...(epochs === null ? {} : { epochs }),
    ...asReplaces(fields[17], "Hello.replaces"),
    ...(etcdUrl === null ? {} : { etcdUrl }),
    ...(standing === null ? {} : { standing }),
    ...(acknowledged === null ? {} : { acknowledged }),
    ...(revision === null ? {} : { revision }),
    ...(hasLeader ? { hasLeader } : {}),
    ...(newestLevel === null ? {} : { newestLevel }),
    ...(heldLevel === null ? {} : { heldLevel }),
    ...(versionsMaxBytes === null ? {} : { versionsMaxBytes }),
  };
}

function standingFields(state: Standing | Acknowledged | undefined): unknown[] | null {
  if (state === undefined) return null;
  const fields = [state.term, state.votedFor, state.lastIndex];
  return "commitIndex" in state ? [...fields, state.commitIndex] : fields;
}

function asStanding(value: unknown, field: string): Standing {
  const [term, votedFor, lastIndex] = asArray(value, field, (part) => part);
  return {
    term: asInteger(term, field),
    votedFor: asIdentifierOrNull(votedFor, field),
    lastIndex: asInteger(lastIndex, field),
  };
}

function asAcknowledged(value: unknown, field: string): Acknowledged {
  const commitIndex = asInteger(asArray(value, field, (part) => part)[3], field);
  return { ...asStanding(value, field), commitIndex };
}

function asCapabilities(value: unknown): string[] {
  const capabilities = asArray(value, "Hello.capabilities", asName);
  if (capabilities.length > CAPABILITIES_MAX) {
    throw badField("Hello.capabilities", `a list of at most ${CAPABILITIES_MAX} names`);
  }
  return capabilities;
}

function epochFields({ number, id, revision }: Epoch): number[] {
  return [number, id, revision];
}

function asEpochs(value: unknown, field: string): Epoch[] {
  const epochs = asArray(value, field, (element): Epoch => {
    const [number, id, revision] = asArray(element, field, (part) => part);
    return {
      number: asInteger(number, field),
      id: asInteger(id, field),
      revision: asInteger(revision, field),
    };
  });
  const first = epochs[0]?.number ?? 0;
  if (epochs.length > EPOCHS_MAX || epochs.some(({ number }, at) => number !== first + at)) {
    throw badField(field, `a list of at most ${EPOCHS_MAX} consecutive epochs`);
  }
  return epochs;
}

export const historyUpdateCodec: Codec<HistoryUpdate> = {
  code: 0x08,
  toFields: (m, code) =>
    withoutDefaults([code, m.origin, m.epochs.map(epochFields), m.replaces ?? null], [null]),
  fromFields: (fields) => ({
    type: "HistoryUpdate",
    origin: asIdentifierOrNull(fields[1], "HistoryUpdate.origin"),
    epochs: asEpochs(fields[2], "HistoryUpdate.epochs"),
    ...asReplaces(fields[3], "HistoryUpdate.replaces"),
  }),
};

export const helloRefusedCodec: Codec<HelloRefused> = {
  code: 0x02,
  toFields: (m, code) =>
    withoutDefaults(
      [
        code,
        m.code,
        cutText(m.message),
        cutText(m.remedy),
        m.replaces ?? null,
        m.isCopy ?? false,
        m.needsTls ?? false,
      ],
      [null, false, false],
    ),
  fromFields: (fields) => ({
    type: "HelloRefused",
    code: asWord(fields[1], "HelloRefused.code", HELLO_REFUSAL_CODES),
    message: asText(fields[2], "HelloRefused.message", TEXT_MAX_UNITS),
    remedy: asText(fields[3], "HelloRefused.remedy", TEXT_MAX_UNITS),
    ...asReplaces(fields[4], "HelloRefused.replaces"),
    ...(asBoolean(fieldOr(fields, 5, false), "HelloRefused.isCopy") ? { isCopy: true } : {}),
    ...(fieldOr(fields, 6, olderNeedsTls(fields[2])) === true ? { needsTls: true } : {}),
  }),
};

export const pingCodec: Codec<Ping> = plainCodec("Ping", 0x03, { nonce: asInteger });

export const pongCodec: Codec<Pong> = {
  code: 0x04,
  toFields: ({ nonce, busyMs = 0 }, code) => withoutDefaults([code, nonce, busyMs], [0]),
  fromFields: (fields) => {
    const nonce = asInteger(fields[1], "nonce");
    const busyMs = asInteger(fieldOr(fields, 2, 0), "busyMs");
    return busyMs === 0 ? { type: "Pong", nonce } : { type: "Pong", nonce, busyMs };
  },
};

export const fragmentCodec: Codec<Fragment> = plainCodec("Fragment", 0x05, {
  isFirst: asBoolean,
  roundTripMs: asInteger,
  data: asBytes,
});
