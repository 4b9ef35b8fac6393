import type { Check } from "../../codec/checks.ts";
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
} from "../../codec/checks.ts";
import type { Codec, Fields } from "../../codec/codec.ts";
import type { LogIndex, NodeId, RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** A membership change. Addresses are `host:port`. */
export type MembersChange =
  | {
      readonly kind: "add";
      readonly id: NodeId;
      readonly address: string;
      /** If false, the member is promoted to voter once it has caught up. */
      readonly asLearner: boolean;
    }
  | { readonly kind: "promote"; readonly id: NodeId }
  | { readonly kind: "remove"; readonly id: NodeId }
  | {
      readonly kind: "replace";
      readonly id: NodeId;
      /** The replacement for `id`. It must be an id that was never used. */
      readonly withId: NodeId;
      readonly address: string;
    }
  | { readonly kind: "updateAddress"; readonly id: NodeId; readonly address: string };

/** Asks the leader for a membership change (Raft §6). */
export interface ChangeMembersRequest {
  readonly type: "ChangeMembers";
  readonly requestId: RequestId;
  readonly change: MembersChange;
  /**
   * The change fails with `conflict` unless this is the current configuration's index. Null skips
   * the check.
   */
  readonly expectedConfigurationIndex: LogIndex | null;
  /** Proceed even if too few of the resulting voters are responding. */
  readonly force: boolean;
  /** Only report what would be done. */
  readonly dryRun: boolean;
}

export interface ChangeMembersReply {
  readonly type: "ChangeMembersReply";
  readonly requestId: RequestId;
  /** Log index of the current configuration. */
  readonly configurationIndex: LogIndex;
  /**
   * Describes for the operator what was done, what continues automatically, or what a dry run would
   * do.
   */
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
 * force, dryRun. withId is set for "replace", and address for "add", "replace" and "updateAddress".
 * Otherwise they are nil. asLearner can be true only for "add".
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

/**
 * Applies `check` if the field is expected. Otherwise the field must be nil, and decodes to an
 * unused "".
 */
function onlyWhere(isWanted: boolean, check: Check<string>): Check<string> {
  return (value, field) => {
    if (isWanted) return check(value, field);
    if (value !== null) throw badField(field, "nil");
    return "";
  };
}

/** Fields: requestId, configurationIndex, steps (an array of strings). */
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
  permission: "operate",
  effect: "write",
  request: changeMembersCodec,
  replies: { ChangeMembersReply: changeMembersReplyCodec },
};
