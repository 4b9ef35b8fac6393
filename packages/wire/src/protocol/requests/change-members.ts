import type { Check } from "../codec/checks.ts";
import {
  asAddress,
  asArray,
  asBoolean,
  asIdentifier,
  asInteger,
  asIntegerOrNull,
  asText,
  asWord,
  badField,
  cutText,
  TEXT_MAX_UNITS,
} from "../codec/checks.ts";
import type { Codec, Fields } from "../codec/codec.ts";
import type { LogIndex, NodeId, RequestId } from "../ids.ts";
import type { RequestDefinition } from "./definition.ts";

/** What shall become of the members. Addresses are `host:port`. */
export type MembersChange =
  | {
      readonly kind: "add";
      readonly id: NodeId;
      readonly address: string;
      /** False: it is made a voter as soon as it has caught up. */
      readonly asLearner: boolean;
    }
  | { readonly kind: "promote"; readonly id: NodeId }
  | { readonly kind: "remove"; readonly id: NodeId }
  | {
      readonly kind: "replace";
      readonly id: NodeId;
      /** The member that comes in the place of `id`: an id that was never used. */
      readonly withId: NodeId;
      readonly address: string;
    }
  | { readonly kind: "updateAddress"; readonly id: NodeId; readonly address: string };

/** Asks the leader for a change of members (Raft §6). */
export interface ChangeMembersRequest {
  readonly type: "ChangeMembers";
  readonly requestId: RequestId;
  readonly change: MembersChange;
  /** Refused as `conflict` unless the members are those of this entry; null: whichever they are. */
  readonly expectedConfigurationIndex: LogIndex | null;
  /** Begin even though too few of the voters that there would be answer. */
  readonly force: boolean;
  /** Only say what would be done. */
  readonly dryRun: boolean;
}

export interface ChangeMembersReply {
  readonly type: "ChangeMembersReply";
  readonly requestId: RequestId;
  /** Names the members that there are now: the index of their entry. */
  readonly configurationIndex: LogIndex;
  /** In words for people: what was done, goes on by itself, or, in a dry run, would be done. */
  readonly steps: readonly string[];
}

const KINDS: readonly MembersChange["kind"][] = [
  "add",
  "promote",
  "remove",
  "replace",
  "updateAddress",
];

/**
 * Fields: requestId, kind, id, withId|nil, address|nil, asLearner, expectedConfigurationIndex|nil,
 * force, dryRun. withId stands with kind "replace", address with "add", "replace" and
 * "updateAddress"; with the other kinds they are nil, and asLearner is false but with "add".
 */
const changeMembersCodec: Codec<ChangeMembersRequest> = {
  code: 0x2a,
  toFields: (m, code) => [
    code,
    m.requestId,
    m.change.kind,
    m.change.id,
    m.change.kind === "replace" ? m.change.withId : null,
    "address" in m.change ? m.change.address : null,
    m.change.kind === "add" && m.change.asLearner,
    m.expectedConfigurationIndex,
    m.force,
    m.dryRun,
  ],
  fromFields: (fields) => ({
    type: "ChangeMembers",
    requestId: asInteger(fields[1], "ChangeMembers.requestId"),
    change: asChange(fields),
    expectedConfigurationIndex: asIntegerOrNull(
      fields[7],
      "ChangeMembers.expectedConfigurationIndex",
    ),
    force: asBoolean(fields[8], "ChangeMembers.force"),
    dryRun: asBoolean(fields[9], "ChangeMembers.dryRun"),
  }),
};

function asChange(fields: Fields): MembersChange {
  const kind = asWord(fields[2], "ChangeMembers.kind", KINDS);
  const id = asIdentifier(fields[3], "ChangeMembers.id");
  const asLearner = asBoolean(fields[6], "ChangeMembers.asLearner");
  const withId = onlyWhere(kind === "replace", asIdentifier)(fields[4], "ChangeMembers.withId");
  const hasAddress = kind !== "promote" && kind !== "remove";
  const address = onlyWhere(hasAddress, asAddress)(fields[5], "ChangeMembers.address");
  switch (kind) {
    case "add":
      return { kind, id, address, asLearner };
    case "replace":
      return { kind, id, withId, address };
    case "updateAddress":
      return { kind, id, address };
    case "promote":
    case "remove":
      return { kind, id };
  }
}

/** `check` where the field is wanted; otherwise the field must be nil, and is "" for nobody. */
function onlyWhere(isWanted: boolean, check: Check<string>): Check<string> {
  return (value, field) => {
    if (isWanted) return check(value, field);
    if (value !== null) throw badField(field, "nil");
    return "";
  };
}

/** Fields: requestId, configurationIndex, steps (an array of texts). */
const changeMembersReplyCodec: Codec<ChangeMembersReply> = {
  code: 0x36,
  toFields: (m, code) => [code, m.requestId, m.configurationIndex, m.steps.map(cutText)],
  fromFields: (fields) => ({
    type: "ChangeMembersReply",
    requestId: asInteger(fields[1], "ChangeMembersReply.requestId"),
    configurationIndex: asInteger(fields[2], "ChangeMembersReply.configurationIndex"),
    steps: asArray(fields[3], "ChangeMembersReply.steps", (step, field) =>
      asText(step, field, TEXT_MAX_UNITS),
    ),
  }),
};

export const changeMembersRequest: RequestDefinition<
  ChangeMembersRequest,
  ChangeMembersReply,
  "leader"
> = {
  answeredBy: "leader",
  permission: "administer",
  effect: "write",
  request: changeMembersCodec,
  replies: { ChangeMembersReply: changeMembersReplyCodec },
};
