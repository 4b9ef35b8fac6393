/*
 * Serves the admin requests: membership changes, leadership transfers, injected network faults and
 * data format upgrades.
 */
import type {
  ChangeMembersRequest,
  ClientReply,
  FinishUpgradeRequest,
  MoveLeaderRequest,
  SetFaultsRequest,
  NodeId,
} from "@quorate/wire";
import { NEWEST_LEVEL, formatNumberOfLevel } from "../kv/primitives/features.ts";
import type { MemberLevels } from "../membership/roster.ts";
import type { ServiceDependencies } from "./member-parts.ts";
import type { Refusal } from "./refusal.ts";
import { awaitTransferTarget } from "./transfer-target.ts";

type ReplyCallback = (result: ClientReply | Refusal) => void;

export function setFaults(
  node: ServiceDependencies,
  { requestId, rules, ttlMs }: SetFaultsRequest,
  done: ReplyCallback,
): void {
  if (node.faults === null) return done({ code: "faultsNotAllowed" });
  const validationError = node.faults.setLinkRules(rules, ttlMs);
  if (validationError !== null) done({ code: "invalid", message: validationError });
  else done({ type: "SetFaultsReply", requestId, rules, ttlMs: rules.length === 0 ? 0 : ttlMs });
}

export function changeMembers(
  node: ServiceDependencies,
  request: ChangeMembersRequest,
  done: ReplyCallback,
): void {
  const refusal = node.disk.writeRefusal();
  if (refusal !== null) return done(refusal);
  node.membership.change(request, (outcome) => {
    if (outcome.kind === "done") {
      const { configurationIndex, steps } = outcome;
      const { requestId } = request;
      done({ type: "ChangeMembersReply", requestId, configurationIndex, steps });
      return;
    }
    const { message, ...rest } = outcome;
    done(message === null ? rest : { ...rest, message });
  });
}

export function moveLeader(
  node: ServiceDependencies,
  request: MoveLeaderRequest,
  done: ReplyCallback,
): void {
  const { target } = request;
  if (target === null) return transferLeadership(node, request, done);
  const { role, transferTarget } = node.driver.view();
  if (target === node.identity.nodeId && role === "leader" && transferTarget === null) {
    return confirmLeadership(node, request, done);
  }
  awaitTransferTarget(node, target, (obstacle) => {
    if (obstacle === null) return transferLeadership(node, request, done);
    const message = `${target} did not take over, because ${obstacle}`;
    done({
      code: "transferFailed",
      leaderId: node.identity.nodeId,
      outcome: "notApplied",
      message,
    });
  });
}

/** Answers a transfer to the leader itself. It asks a majority, since it may have been deposed. */
function confirmLeadership(
  node: ServiceDependencies,
  { requestId }: MoveLeaderRequest,
  done: ReplyCallback,
): void {
  const { currentTerm: term } = node.driver.view();
  node.driver.readIndex(({ kind }) => {
    const { currentTerm, role, leaderId } = node.driver.view();
    if (kind === "ready" && role === "leader" && currentTerm === term) {
      done({ type: "MoveLeaderReply", requestId, leaderId: node.identity.nodeId, term });
    } else {
      done({ code: leaderId === null ? "noLeader" : "notLeader", leaderId, outcome: "notApplied" });
    }
  });
}

function transferLeadership(
  node: ServiceDependencies,
  { requestId, target }: MoveLeaderRequest,
  done: ReplyCallback,
): void {
  // If the callback runs synchronously, the transfer was refused before it began, and had no
  // effect. A later failure has the outcome `unknown`, because the transfer may still succeed.
  let hasTransferBegun = false;
  node.driver.transferLeadership(target, (outcome) => {
    if (outcome.kind === "moved") {
      const { leaderId, term } = outcome;
      done({ type: "MoveLeaderReply", requestId, leaderId, term });
      return;
    }
    const { code, leaderId, reason } = outcome;
    const refusal: Refusal = {
      code,
      leaderId,
      outcome: hasTransferBegun ? "unknown" : "notApplied",
    };
    if (code !== "transferFailed") done(refusal);
    else if (hasTransferBegun || isValidTransferTarget(node, target)) {
      done({ ...refusal, message: reason });
    } else done({ ...refusal, reason: "invalidTarget", message: reason });
  });
  hasTransferBegun = true;
}

function isValidTransferTarget(
  node: ServiceDependencies,
  target: MoveLeaderRequest["target"],
): boolean {
  const { leaderId, configuration } = node.driver.view();
  return target === null || (target !== leaderId && configuration.voters.includes(target));
}

/**
 * Upgrades the cluster to the newest data format, if every member is connected and supports that
 * format. Internally, format versions are called levels. Operators see a different numbering, so
 * the reply converts each level with `formatNumberOfLevel`.
 */
export function finishUpgrade(
  node: ServiceDependencies,
  { requestId, dryRun }: FinishUpgradeRequest,
  done: ReplyCallback,
): void {
  const { driver, store, proposer } = node;
  const { role, leaderId } = driver.view();
  if (role !== "leader") {
    return done({ code: leaderId === null ? "noLeader" : "notLeader", leaderId });
  }
  const levelByMember = node.roster.supportedLevelsByMember();
  const targetLevel = Math.max(NEWEST_LEVEL, ...[...levelByMember.values()].map((one) => one ?? 0));
  const formats = {
    previousFormat: formatNumberOfLevel(store.level),
    format: formatNumberOfLevel(targetLevel),
  };
  const reply = { type: "FinishUpgradeReply", requestId, ...formats } as const;
  if (store.level === targetLevel) return done(reply);
  const refusal = checkMemberLevels(levelByMember, targetLevel) ?? node.disk.writeRefusal();
  if (refusal !== null) return done(refusal);
  if (dryRun) return done(reply);
  proposer.propose({ kind: "upgrade", level: targetLevel }, null, (outcome) => {
    if (outcome.kind === "applied") done(reply);
    else done({ code: outcome.code, leaderId: outcome.leaderId, outcome: outcome.kind });
  });
}

function checkMemberLevels(levels: MemberLevels, targetLevel: number): Refusal | null {
  const remedyFor = (action: string, matches: (level: number | null) => boolean): string[] => {
    const ids: NodeId[] = [...levels].filter(([, level]) => matches(level)).map(([id]) => id);
    return ids.length === 0 ? [] : [`${action} ${ids.join(", ")}`];
  };
  const remedies = [
    ...remedyFor("upgrade", (level) => level !== null && level < targetLevel),
    ...remedyFor("start, reconnect or remove", (level) => level === null),
  ];
  if (remedies.length === 0) return null;
  const message = `every member must be up and run the new version: first ${remedies.join("; ")}`;
  return { code: "notUpgraded", message };
}
