import type { LogEntry, NodeId } from "@quorate/wire";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import { allMembers } from "../raft/index.ts";
import type { Telemetry } from "../reports/telemetry.ts";
import type { PortSecurity } from "../security/port-security.ts";
import { AccessControl } from "../service/access/access-control.ts";
import type { AccessParts } from "../service/access/access-requests.ts";
import { Audit } from "../service/access/audit.ts";
import { Passwords } from "../service/access/passwords.ts";
import { Policy } from "../service/access/policy.ts";
import type { TcpTransport } from "../transport/tcp-transport.ts";
import type { NodeAssemblyOptions } from "./assembly-options.ts";

interface NodeParts {
  readonly driver: RaftDriver<KvResult>;
  readonly transport: TcpTransport;
  readonly security: PortSecurity;
  readonly telemetry: Telemetry;
}

/** A node's access control, for its front ends and for its router. */
export interface AssembledAccess extends AccessParts {
  readonly control: AccessControl;
  /** Call after each entry, to report its changes of access. */
  onApplied(entry: LogEntry, result: KvResult | null): void;
}

/** Wires up the policy, passwords and audit events. */
export function assembleAccess(options: NodeAssemblyOptions, node: NodeParts): AssembledAccess {
  const { store, clock, identity, wallMs } = options;
  const { driver, transport, security, telemetry } = node;
  const { commitIndex: replayedUpTo } = options.directory.recovered.hardState;
  const members = (): readonly NodeId[] => allMembers(driver.view().configuration);
  const isReplaying = (): boolean => driver.lastApplied < replayedUpTo;
  let appliedTerm = 0;
  const isNewLeader = (): boolean =>
    driver.live.role === "leader" && appliedTerm < driver.live.currentTerm;
  const policy = new Policy({ store, security, members, isReplaying, isNewLeader });
  const passwords = new Passwords(store, clock);
  const audit = new Audit(clock, (draft) => telemetry.emit(draft));
  return {
    control: new AccessControl({ policy, passwords, audit, store, driver, clock, security }),
    policy,
    passwords,
    wallMs,
    isSecure: security.isSecure,
    membersWithoutTls: () => {
      if (!security.hasCertificate) return [identity.nodeId];
      const { plaintextPeers } = security.status();
      const usesTls = (id: NodeId): boolean =>
        transport.contact(id).connected && !plaintextPeers.includes(id);
      return members().filter((id) => id !== identity.nodeId && !usesTls(id));
    },
    onApplied: (entry, result) => {
      appliedTerm = entry.term;
      // Entries that are applied again after a restart were reported before it.
      if (result?.kind !== "accessChanged" || entry.index <= replayedUpTo) return;
      audit.changed(entry, result.accessRevision);
    },
  };
}
