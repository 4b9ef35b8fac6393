import type { NodeId, RequestErrorCode } from "@quorate/wire";
import type { PeerBoot } from "../transport/peer-admission.ts";
import { isSameServer } from "../transport/same-server.ts";
import type { NewAddress } from "./member-plan.ts";
import type { ProbeResult } from "./member-probe.ts";

/** Whether an address may be assigned to a member, judged by probing the address. */
export type AddressCheckResult =
  /** The address is accepted. `steps` tells the operator what remains to be done. */
  | { readonly kind: "fine"; readonly steps: readonly string[] }
  /**
   * The address is refused. The operator can use `force` to override a refusal with the code
   * `quorumAtRisk`, but not one with the code `invalid`.
   */
  | {
      readonly kind: "refused";
      readonly code: Extract<RequestErrorCode, "invalid" | "quorumAtRisk">;
      readonly message: string;
    };

export interface AddressCheckInput {
  readonly probeResult: ProbeResult;
  /**
   * The identity that the member's process reported in its last accepted handshake, used to check
   * that the same server responds at the new address. Null if there was no such handshake.
   */
  readonly knownIdentity: PeerBoot | null;
  readonly force: boolean;
  /**
   * Whether the cluster has an origin: a unique id that lets members detect data from another
   * cluster. Without an origin, a new server can be added only if it is running and reports that it
   * has no data.
   */
  readonly hasOrigin: boolean;
}

/**
 * Validates a member's new address before it is proposed. If nothing responds there, the address
 * can still be accepted for a new member, which may be started later. Moving an existing member to
 * an address that does not respond requires `force`. If another server responds there, the address
 * is always refused: that server would receive messages meant for this member.
 */
export function checkAddress(newAddress: NewAddress, input: AddressCheckInput): AddressCheckResult {
  const { probeResult, knownIdentity, force, hasOrigin } = input;
  const { id, address, isNewMember, currentOwner } = newAddress;
  if (probeResult.kind === "answered") {
    return isSameServer(probeResult.hello, knownIdentity)
      ? { kind: "fine", steps: currentOwner === null ? [] : [formatUpdateHint(currentOwner)] }
      : refuse(
          `${address} responds as ${id}, but does not have ${id}'s data: it belongs to another ` +
            `cluster, or its data was lost or copied; check the address, and what quorate status says about ${id}`,
        );
  }
  if (probeResult.kind === "unfit") return refuse(`${address} ${probeResult.reason}`);
  if (probeResult.kind === "otherNode") {
    return refuse(`${address} ${probeResult.reason}; use the address that ${id} listens on`);
  }
  if (currentOwner !== null) {
    return refuse(
      `${address} is the address of ${currentOwner}; to reassign it, start ${id} there first`,
    );
  }
  if (isNewMember && (hasOrigin || force)) {
    return {
      kind: "fine",
      steps: [`wait for ${id} to be started: ${address} ${probeResult.reason}`],
    };
  }
  if (force) {
    const step = `keep using ${id}'s old address until it responds at the new one: ${address} ${probeResult.reason}`;
    return { kind: "fine", steps: [step] };
  }
  const remedy = isNewMember
    ? `until all members have been up at once, the cluster cannot detect another ` +
      `cluster's data: start ${id} there first, with --join, or force the change`
    : `start ${id} there first, or force the change if it will move there later`;
  const message = `${address} ${probeResult.reason}; ${remedy}`;
  return { kind: "refused", code: "quorumAtRisk", message };
}

function formatUpdateHint(id: NodeId): string {
  return `this was the address of ${id}: update that member too (quorate member update ${id} HOST:PORT)`;
}

function refuse(message: string): AddressCheckResult {
  return { kind: "refused", code: "invalid", message };
}
