import {
  FAULTS_TTL_MAX_MS,
  isIdentifier,
  type LinkFault,
  type MembersChange,
  type NodeId,
} from "@quorate/wire";
import { endpointArgument } from "../arguments/endpoint-argument.ts";
import { MEMBER_CHANGE_RULES } from "../arguments/foreign-options.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { PASS_AS_OPTION, rejectMisplaced } from "../arguments/misplaced-options.ts";
import { type Fields, enforceOptionRules } from "../arguments/option-rules.ts";

const CHANGE_KINDS_TEXT = '"add", "promote", "remove", "replace" or "updateAddress"';
const LINK_FAULTS_MAX = 1024;

const CHANGE_FIELDS = ["kind", "id", "address", "asLearner", "withId"];
const CHANGE_OPTIONS = ["expectedConfigurationIndex", "force", "dryRun", "timeoutMs", "signal"];

/** Validates a node id. @throws RequestError `invalid`. */
export function nodeIdArgument(name: string, id: unknown): NodeId {
  if (typeof id === "string" && isIdentifier(id)) return id;
  throw invalidArgument(name, id, "a node id, such as n1");
}

/** Validates a cluster id. @throws RequestError `invalid`. */
export function clusterIdArgument(id: unknown): string {
  if (typeof id === "string" && isIdentifier(id)) return id;
  throw invalidArgument("clusterId", id, "a cluster id, such as prod");
}

/**
 * Validates a membership change, and returns it with only the fields that its `kind` uses.
 * @throws RequestError `invalid`.
 */
export function changeArgument(change: unknown, options: unknown): MembersChange {
  const fields = requireObject("change", change);
  rejectMisplaced("change", fields, {
    names: CHANGE_OPTIONS,
    intendedArgument: options,
    advice: PASS_AS_OPTION,
  });
  rejectMisplaced("options", options, {
    names: ["asLearner"],
    intendedArgument: fields,
    advice: "set it in the change",
  });
  if (fields["kind"] === "add") {
    enforceOptionRules("change", fields, CHANGE_FIELDS, MEMBER_CHANGE_RULES);
  }
  const { kind } = fields as { readonly kind?: unknown };
  const readId = (): NodeId => nodeIdArgument("change.id", fields["id"]);
  const readAddress = (): string => endpointArgument("change.address", fields["address"]);
  switch (kind) {
    case "add": {
      const asLearner = fields["asLearner"] ?? false;
      if (typeof asLearner === "boolean") {
        return { kind, id: readId(), address: readAddress(), asLearner };
      }
      throw invalidArgument("change.asLearner", asLearner, "true or false");
    }
    case "promote":
    case "remove":
      return { kind, id: readId() };
    case "replace": {
      const withId = nodeIdArgument("change.withId", fields["withId"]);
      return { kind, id: readId(), withId, address: readAddress() };
    }
    case "updateAddress":
      return { kind, id: readId(), address: readAddress() };
    default:
      throw invalidArgument("change.kind", kind, CHANGE_KINDS_TEXT);
  }
}

/**
 * Validates fault-injection rules, each of which drops or delays messages to or from one peer.
 * @throws RequestError `invalid`.
 */
export function faultsArgument(rules: unknown): LinkFault[] {
  const isList = Array.isArray(rules) && rules.length <= LINK_FAULTS_MAX;
  if (!isList) {
    throw invalidArgument("rules", rules, `an array of at most ${LINK_FAULTS_MAX} faults`);
  }
  return rules.map((rule, at) => faultArgument(`rules[${at}]`, rule));
}

function faultArgument(name: string, rule: unknown): LinkFault {
  const fields = requireObject(name, rule);
  const { direction, dropRate, delayMs } = fields as Readonly<Record<keyof LinkFault, unknown>>;
  const peer = nodeIdArgument(`${name}.peer`, fields["peer"]);
  if (direction !== "to" && direction !== "from") {
    throw invalidArgument(`${name}.direction`, direction, '"to" or "from"');
  }
  if (typeof dropRate !== "number" || !(dropRate >= 0 && dropRate <= 1)) {
    throw invalidArgument(`${name}.dropRate`, dropRate, "a number from 0 to 1");
  }
  if (typeof delayMs !== "number" || !(delayMs >= 0 && delayMs < Infinity)) {
    throw invalidArgument(`${name}.delayMs`, delayMs, "a finite number of ms, 0 or more");
  }
  return { peer, direction, dropRate, delayMs };
}

/** Validates the duration of faults. @throws RequestError `invalid`. */
export function faultsTtlArgument(ttlMs: unknown): number {
  if (typeof ttlMs === "number" && ttlMs > 0 && ttlMs <= FAULTS_TTL_MAX_MS) return ttlMs;
  const expected = `a number of ms above 0 and at most ${FAULTS_TTL_MAX_MS}`;
  throw invalidArgument("ttlMs", ttlMs, expected);
}

function requireObject(name: string, value: unknown): Fields {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields;
  throw invalidArgument(name, value, "an object");
}
