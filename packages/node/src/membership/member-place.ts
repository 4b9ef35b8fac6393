import type { NodeId, RequestErrorCode } from "@quorate/wire";
import type { PeerStart } from "../transport/peer-admission.ts";
import { isSameServer } from "../transport/same-server.ts";
import type { NewPlace } from "./member-plan.ts";
import type { ProbeAnswer } from "./member-probe.ts";

/** Whether a member may get an address, by who answers there. */
export type PlaceVerdict =
  /** `steps`: what is left to do there, for people. */
  | { readonly kind: "fine"; readonly steps: readonly string[] }
  /** `invalid`: by no means. `quorumAtRisk`: by force. */
  | {
      readonly kind: "refused";
      readonly code: Extract<RequestErrorCode, "invalid" | "quorumAtRisk">;
      readonly message: string;
    };

export interface PlaceFacts {
  readonly answer: ProbeAnswer;
  /** How the member came when it was let in last; null: it never was. */
  readonly known: PeerStart | null;
  readonly force: boolean;
  /**
   * Whether the members can tell the data of another history from their own by now. Until then a
   * server has to show that it has none before it is added.
   */
  readonly hasOrigin: boolean;
}

/**
 * Judges an address before the members agree on it. A newcomer may be started later, and so may a
 * machine that is being moved, by force; but nobody gets the address of somebody else: messages that
 * are meant for one server would go to another.
 */
export function judgePlace(place: NewPlace, facts: PlaceFacts): PlaceVerdict {
  const { answer, known, force, hasOrigin } = facts;
  const { id, address, isNewcomer, takenBy } = place;
  if (answer.kind === "answered") {
    return isSameServer(answer.hello, known)
      ? { kind: "fine", steps: takenBy === null ? [] : [correctionOf(takenBy)] }
      : refuse(
          `${address} answers as ${id}, but not with the data of ${id}: they were lost, copied, or ` +
            `restored from an older copy; replace it: quorate member replace ${id}`,
        );
  }
  if (answer.kind === "unfit") return refuse(`${address} ${answer.reason}`);
  if (answer.kind === "somebodyElse") {
    return refuse(`${address} ${answer.reason}; name the address where ${id} listens`);
  }
  if (takenBy !== null) {
    return refuse(
      `${address} is the address of ${takenBy}; start ${id} there first, if it takes that over`,
    );
  }
  if (isNewcomer && (hasOrigin || force)) {
    return { kind: "fine", steps: [`wait for ${id} to be started: ${address} ${answer.reason}`] };
  }
  if (force) {
    const step = `reach ${id} where it was until it answers: ${address} ${answer.reason}`;
    return { kind: "fine", steps: [step] };
  }
  const remedy = isNewcomer
    ? `while a member is silent or of an older release, nobody can keep data of another cluster ` +
      `out: start ${id} there first, with --join, or use --force`
    : `start ${id} there first, or use --force if it comes there later`;
  const message = `${address} ${answer.reason}; ${remedy}`;
  return { kind: "refused", code: "quorumAtRisk", message };
}

function correctionOf(id: NodeId): string {
  return `that was the address of ${id}: correct it, too (quorate member update ${id} HOST:PORT)`;
}

function refuse(message: string): PlaceVerdict {
  return { kind: "refused", code: "invalid", message };
}
