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
import { NEWEST_LEVEL, formatOf } from "../kv/primitives/features.ts";
import type { MemberLevels } from "../membership/roster.ts";
import type { ServiceDependencies } from "./member-parts.ts";
import type { Refusal } from "./refusal.ts";

type Done = (result: ClientReply | Refusal) => void;

export function setFaults(
  node: ServiceDependencies,
  { requestId, rules, ttlMs }: SetFaultsRequest,
  done: Done,
): void {
  if (node.faults === null) return done({ code: "faultsNotAllowed" });
  const message = node.faults.setRules(rules, ttlMs);
  if (message !== null) done({ code: "invalid", message });
  else done({ type: "SetFaultsReply", requestId, rules, ttlMs: rules.length === 0 ? 0 : ttlMs });
}

export function changeMembers(
  node: ServiceDependencies,
  request: ChangeMembersRequest,
  done: Done,
): void {
  const refusal = node.disk.refuseWrites();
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
  { requestId, target }: MoveLeaderRequest,
  done: Done,
): void {
  // If the callback runs synchronously, the transfer was refused before it began, and had no
  // effect. A later failure has the outcome `unknown`, because the transfer may still succeed.
  let begun = false;
  node.driver.transferLeadership(target, (outcome) => {
    if (outcome.kind === "moved") {
      const { leaderId, term } = outcome;
      done({ type: "MoveLeaderReply", requestId, leaderId, term });
      return;
    }
    const { code, leaderId, reason } = outcome;
    const refusal: Refusal = { code, leaderId, outcome: begun ? "unknown" : "notApplied" };
    if (code !== "transferFailed") done(refusal);
    else if (begun || isEligible(node, target)) done({ ...refusal, message: reason });
    else done({ ...refusal, reason: "invalidTarget", message: reason });
  });
  begun = true;
}

function isEligible(node: ServiceDependencies, target: MoveLeaderRequest["target"]): boolean {
  const { leaderId, configuration } = node.driver.view();
  return target === null || (target !== leaderId && configuration.voters.includes(target));
}

/**
 * Enables the newest store level, if every member is connected and supports it. A store level is
 * the internal version of the cluster's data format. The reply converts levels to the format
 * numbers that operators see.
 */
export function finishUpgrade(
  node: ServiceDependencies,
  { requestId, dryRun }: FinishUpgradeRequest,
  done: Done,
): void {
  const { driver, store, proposer } = node;
  const { role, leaderId, origin } = driver.view();
  if (role !== "leader") {
    return done({ code: leaderId === null ? "noLeader" : "notLeader", leaderId });
  }
  const levels = node.roster.levels();
  const level = Math.max(NEWEST_LEVEL, ...[...levels.values()].map((one) => one ?? 0));
  const formats = { previousFormat: formatOf(store.level), format: formatOf(level) };
  const reply = { type: "FinishUpgradeReply", requestId, ...formats } as const;
  if (store.level === level) return done(reply);
  const refusal = checkMemberLevels(levels, level) ?? node.disk.refuseWrites();
  if (refusal !== null) return done(refusal);
  // An upgrade must wait until the cluster's unique id (`origin`) is committed. The leader commits
  // that id by itself shortly, so tell the client to retry.
  if (origin === null) return done({ code: "notReady" });
  if (dryRun) return done(reply);
  proposer.propose({ kind: "upgrade", level }, null, (outcome) => {
    if (outcome.kind === "applied") done(reply);
    else done({ code: outcome.code, leaderId: outcome.leaderId, outcome: outcome.kind });
  });
}

function checkMemberLevels(levels: MemberLevels, wanted: number): Refusal | null {
  const stepFor = (action: string, matches: (level: number | null) => boolean): string[] => {
    const ids: NodeId[] = [...levels].filter(([, level]) => matches(level)).map(([id]) => id);
    return ids.length === 0 ? [] : [`${action} ${ids.join(", ")}`];
  };
  const steps = [
    ...stepFor("upgrade", (level) => level !== null && level < wanted),
    ...stepFor("start, reconnect or remove", (level) => level === null),
  ];
  if (steps.length === 0) return null;
  const message = `every member must be up and run the new version: first ${steps.join("; ")}`;
  return { code: "notUpgraded", message };
}
