import type { ClientReply, ClientRequest, KeyRecord, OperationAnswer } from "@quorate/wire";
import type { Account, Reservation } from "../budget/account.ts";
import type { MemoryBudget } from "../budget/memory-budget.ts";
import { REPLY_RECORD_OVERHEAD_BYTES } from "../kv/reply-size.ts";
import type { AccessControl } from "./access/access-control.ts";
import type { ServiceDependencies } from "./member-parts.ts";
import type { Refusal } from "./refusal.ts";
import type { Caller, CallerMemory, RequestContext } from "./request-context.ts";
import { isEssential, traitsOf } from "./request-traits.ts";

/**
 * A reply up to this size needs no memory reservation. Each pending request already counts against
 * the node's memory budget, and that amount roughly covers a small reply.
 */
const UNRESERVED_REPLY_MAX_BYTES = 2048;
/**
 * How much the leader slows down when replies are larger than expected. The reply to an application
 * command (one for a user-defined state machine) may exceed the memory reserved for it. The leader
 * then stops applying entries for `excessBytes / EXCESS_BYTES_PER_PAUSE_MS` ms. It does so only
 * while unread replies fill at least a quarter of the memory budget.
 */
const EXCESS_BYTES_PER_PAUSE_MS = 32 * 1024;

interface Dependencies extends ServiceDependencies {
  readonly access: AccessControl;
  readonly memoryBudget: MemoryBudget;
}

type ReplyCallback = (reply: ClientReply) => void;
type ResultCallback = (result: ClientReply | Refusal) => void;

/** Tracks the memory reserved for one request's reply. */
interface Allocation {
  readonly caller: Caller;
  /**
   * The client's account in the node's memory budget, if the API server that received the request
   * keeps one.
   */
  readonly memory: CallerMemory | undefined;
  /** Whether the request has priority when memory is short, as a lease renewal does. */
  readonly isEssential: boolean;
  readonly isReadOnly: boolean;
  /**
   * Used instead of `memory` if that is undefined. This account is opened on demand, for this
   * request only.
   */
  temporaryAccount: Account | null;
  reservation: Reservation | null;
  reservedBytes: number;
}

/**
 * Reserves memory for replies that cannot be postponed until the client is ready to read them. A
 * write's reply exists as soon as its entry is applied, and a forwarded reply as soon as the leader
 * has sent it.
 */
export class ReplyMemory {
  readonly #node: Dependencies;

  constructor(node: Dependencies) {
    this.#node = node;
  }

  /** Estimates the bytes of the key-value records that `request` would return if it ran now. */
  estimate(request: ClientRequest): number {
    return traitsOf(request.type).replyBytes(request, this.#node.store);
  }

  /** Calls `serve` once memory is reserved for the reply. `done` gets that reply, or a refusal. */
  admit(
    request: ClientRequest,
    context: RequestContext,
    serve: (reply: ReplyCallback) => void,
    done: ResultCallback,
  ): void {
    const bytes = this.estimate(request);
    const allocation: Allocation = {
      caller: context.caller,
      memory: context.memory,
      isEssential: isEssential(request),
      isReadOnly: traitsOf(request.type).isReadOnly,
      temporaryAccount: null,
      reservation: null,
      reservedBytes: 0,
    };
    const reply = this.#wrapWithMemoryAccounting(allocation, done);
    if (bytes <= UNRESERVED_REPLY_MAX_BYTES) return serve(reply);
    const memory = this.#memoryOf(allocation);
    // Cap the reservation: the estimate may be too high, and must not by itself get the request
    // refused as too large.
    allocation.reservedBytes = Math.min(bytes, memory.maxReservationBytes / 2);
    let resume: (() => void) | null = null;
    const onReserved = (memoryRefusal: Refusal | null): void => {
      if (memoryRefusal === null) serve(reply);
      else reply(memoryRefusal);
      resume?.();
    };
    allocation.reservation = memory.reserve(
      "pending",
      allocation.reservedBytes,
      onReserved,
      allocation.isEssential,
    );
    if (allocation.reservation.isGranted) serve(reply);
    else resume = context.holdLaterRequests();
  }

  /** Separate from `admit`, so that the closure does not retain the request. */
  #wrapWithMemoryAccounting(allocation: Allocation, done: ResultCallback): ResultCallback {
    return (result) => {
      const refusal = "type" in result ? this.#chargeExcess(allocation, result) : null;
      const { temporaryAccount } = allocation;
      // Release the reservation, because the API server now takes over counting the reply's memory.
      // A server with its own account (`allocation.memory`) counts the reply synchronously. Other
      // servers count it later, in a promise callback, so the temporary account must stay open
      // until then. Otherwise all replies of this event loop iteration would pile up uncounted.
      if (temporaryAccount === null) allocation.reservation?.release();
      else void Promise.resolve().then(() => releaseAndClose(temporaryAccount));
      done(refusal ?? result);
    };
  }

  /**
   * Charges the bytes by which a reply exceeds its reservation. That can happen because other
   * writes may be applied after the estimate is made, and before this request runs.
   */
  #chargeExcess(allocation: Allocation, reply: ClientReply): Refusal | null {
    const excessBytes = bytesOf(reply) - allocation.reservedBytes;
    if (excessBytes <= UNRESERVED_REPLY_MAX_BYTES) return null;
    const memory = this.#memoryOf(allocation);
    // Give the reply to an application command priority when memory is short. Unlike a
    // transaction's reply, it cannot be rebuilt if the client retries.
    const isApplicationCommand = reply.type === "ApplyReply";
    const memoryRefusal = memory.tryCharge(
      "pending",
      excessBytes,
      allocation.isEssential || isApplicationCommand,
    );
    if (memoryRefusal === null) {
      if (isApplicationCommand) this.#paceCommands(excessBytes);
      if (allocation.temporaryAccount === null) memory.release("pending", excessBytes);
      return null;
    }
    if (allocation.isReadOnly) return memoryRefusal;
    // The write was applied, but its reply does not fit. Report `unknown`, so that the client
    // retries in the same session and gets the original reply.
    const message = `the request was executed, but for its reply ${memoryRefusal.message}`;
    return { code: memoryRefusal.code, outcome: "unknown", message };
  }

  /**
   * Delays applying entries, so that clients get time to read their replies: the log may hold more
   * commands whose replies have no reservation.
   */
  #paceCommands(excessBytes: number): void {
    const { memoryBudget, driver } = this.#node;
    const { usage, capacityBytes } = memoryBudget.authenticatedPool;
    if (usage.replies < capacityBytes / 4 || excessBytes < EXCESS_BYTES_PER_PAUSE_MS) return;
    if (driver.live.role === "leader") {
      driver.delayApplying(excessBytes / EXCESS_BYTES_PER_PAUSE_MS);
    }
  }

  #memoryOf(allocation: Allocation): CallerMemory {
    // The callback would run if the node evicted this account to free memory. It can be empty,
    // because the account holds only memory for pending requests, which is never evicted.
    return (
      allocation.memory ??
      (allocation.temporaryAccount ??= this.#node.access.openMemoryAccount(
        allocation.caller,
        () => undefined,
      ))
    );
  }
}

function releaseAndClose(account: Account): void {
  account.release("pending", account.usage.pending);
  account.close();
}

function bytesOf(reply: ClientReply): number {
  if (reply.type === "TxnReply") return bytesOfResponses(reply.answer?.responses ?? []);
  if (reply.type === "ApplyReply") return reply.answer?.length ?? 0;
  if (reply.type !== "LeaseTimeToLiveReply") return 0;
  return reply.keys.reduce((sum, key) => sum + REPLY_RECORD_OVERHEAD_BYTES / 2 + key.length, 0);
}

function bytesOfResponses(responses: readonly OperationAnswer[]): number {
  let bytes = 0;
  for (const response of responses) {
    if (response.kind === "txn") bytes += bytesOfResponses(response.responses);
    else if (response.kind === "put") {
      bytes += response.prevKv === null ? 0 : bytesOfRecord(response.prevKv);
    } else {
      for (const kv of response.kind === "range" ? response.kvs : response.prevKvs) {
        bytes += bytesOfRecord(kv);
      }
    }
  }
  return bytes;
}

function bytesOfRecord({ key, value }: KeyRecord): number {
  return REPLY_RECORD_OVERHEAD_BYTES + key.length + value.length;
}
