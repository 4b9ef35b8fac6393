import type { ClientReply, FinishUpgradeRequest, NodeId } from "@quorate/wire";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import { formatOf, NEWEST_LEVEL } from "../kv/primitives/features.ts";
import type { MemberLevels } from "../membership/supported-level.ts";
import type { Refusal } from "./refusal.ts";
import type { Proposer } from "./writes/proposer.ts";

export interface UpgradeRequestsOptions {
  readonly driver: Pick<RaftDriver<KvResult>, "view">;
  readonly store: { readonly level: number };
  readonly proposer: Pick<Proposer, "propose">;
  readonly memberLevels: () => MemberLevels;
  readonly refuseByDisk: () => Refusal | null;
}

/** Enables the newest store level, if every member is connected and supports it. */
export function finishUpgrade(
  options: UpgradeRequestsOptions,
  { requestId, dryRun }: FinishUpgradeRequest,
  done: (result: ClientReply | Refusal) => void,
): void {
  const { driver, store, proposer } = options;
  const { role, leaderId, origin } = driver.view();
  if (role !== "leader") {
    return done({ code: leaderId === null ? "noLeader" : "notLeader", leaderId });
  }
  const levels = options.memberLevels();
  const level = Math.max(NEWEST_LEVEL, ...[...levels.values()].map((one) => one ?? 0));
  const formats = { previousFormat: formatOf(store.level), format: formatOf(level) };
  const reply = { type: "FinishUpgradeReply", requestId, ...formats } as const;
  if (store.level === level) return done(reply);
  const refusal = refuseMembers(levels, level) ?? options.refuseByDisk();
  if (refusal !== null) return done(refusal);
  // The origin comes first, as in the housekeeper, and is about to be committed.
  if (origin === null) return done({ code: "notReady" });
  if (dryRun) return done(reply);
  proposer.propose({ kind: "upgrade", level }, null, (outcome) => {
    if (outcome.kind === "applied") done(reply);
    else done({ code: outcome.code, leaderId: outcome.leaderId, outcome: outcome.kind });
  });
}

function refuseMembers(levels: MemberLevels, wanted: number): Refusal | null {
  const named = (fact: string, isSo: (level: number | null) => boolean): string[] => {
    const ids: NodeId[] = [...levels].filter(([, level]) => isSo(level)).map(([id]) => id);
    return ids.length === 0 ? [] : [`${fact} ${ids.join(", ")}`];
  };
  const steps = [
    ...named("upgrade", (level) => level !== null && level < wanted),
    ...named("start, reconnect or remove", (level) => level === null),
  ];
  if (steps.length === 0) return null;
  const message = `every member must be up and run the new version: first ${steps.join("; ")}`;
  return { code: "notUpgraded", message };
}
