import type { LeaseId, LeaseReply } from "@quorate/wire";
import {
  asOwnLeaseId,
  isReservedLeaseId,
  isTtlLeaseId,
  LIMITS,
  ttlLeaseMessage,
} from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { leaseIdOf } from "../../../kv/primitives/lease-id.ts";
import type { Backend } from "../backend.ts";
import { etcdError } from "../errors.ts";
import { readWithinBudget } from "../reply-memory.ts";
import type { Call, Handlers, RequestMemoryCharge, RequestStream, ResponseStream } from "../rpc.ts";
import type { Sender } from "../sending/sender.ts";
import { sendKeysInSlices } from "./lease-key-slices.ts";

/**
 * Reading from a keep-alive stream is paused once this many of its requests are waiting for a
 * response.
 */
const PENDING_KEEP_ALIVES_MAX = 1024;

/**
 * The estimated memory for each lease id or key that a reply lists. It covers both the JavaScript
 * object and its encoding, but not the key's own bytes.
 */
const LIST_ITEM_OVERHEAD_BYTES = 128;

/**
 * If a reply's list of keys exceeds this size, it is encoded and sent in slices, one per event loop
 * iteration.
 */
const SEND_IN_SLICES_ABOVE_BYTES: number = 4 * 1024 * 1024;

type KeepAliveResponse = etcd.Init<etcd.LeaseKeepAliveResponse>;

interface PendingKeepAlive {
  result: KeepAliveResponse | EtcdError | null;
  readonly memory: RequestMemoryCharge | undefined;
}

export function leaseHandlers(
  backend: Backend,
): Handlers<"LeaseGrant" | "LeaseRevoke" | "LeaseKeepAlive" | "LeaseTimeToLive" | "LeaseLeases"> {
  return {
    LeaseGrant: async (request, call) => {
      const { revision, leaseId, ttlMs } = await grant(backend, request, call);
      return { header: backend.header(revision), id: leaseId, ttl: toSeconds(ttlMs) };
    },
    LeaseRevoke: async ({ id }, call) => {
      if (id === null) {
        await requireValidUser(backend.senderOf(call));
        throw etcdError(Code.notFound, "requested lease not found");
      }
      refuseTtlLease(id);
      const request = { type: "LeaseRevoke", requestId: 1, session: null, leaseId: id } as const;
      return { header: backend.header((await backend.send(request, call)).revision) };
    },
    LeaseKeepAlive: (call, responses) =>
      Promise.resolve(new KeepAliveStream(backend, call, responses)),
    LeaseTimeToLive: (request, call) =>
      readWithinBudget(call, (fitsBudget) => timeToLive(backend, request, call, fitsBudget)),
    LeaseLeases: (_request, call) =>
      readWithinBudget(call, async (fitsBudget) => {
        const request = { type: "Leases", requestId: 1, acceptsJoined: true } as const;
        const { revision, leases } = await backend.send(request, call);
        if (!fitsBudget(leases.length * LIST_ITEM_OVERHEAD_BYTES)) return null;
        // Yield to the event loop between two slow steps: the request above has sorted all leases,
        // and encoding the reply takes just as long.
        await new Promise<void>((resolve) => backend.parts.clock.soon(resolve));
        return { header: backend.header(revision), leases: leases.map((id) => ({ id })) };
      }),
  };
}

/** @throws EtcdError */
export function grant(
  backend: Backend,
  { id, ttl }: etcd.LeaseGrantRequest,
  call: Call,
): Promise<LeaseReply> {
  if (ttl * 1000 > LIMITS.leaseTtlMaxMs.value) {
    throw etcdError(Code.outOfRange, "too large lease TTL");
  }
  // Its holder could neither renew nor revoke it.
  if (id !== null && (isTtlLeaseId(id) || isReservedLeaseId(id))) {
    throw etcdError(Code.invalidArgument, `lease ID ${id} is reserved: choose another, or pass 0`);
  }
  const leaseId = id ?? randomLeaseId(backend);
  const ttlMs = Math.max(0, ttl) * 1000;
  return backend.send({ type: "LeaseGrant", requestId: 1, session: null, leaseId, ttlMs }, call);
}

/**
 * A random lease id. Its top bit is 0, so that etcd clients, which read it as a signed 64-bit
 * number, see a positive id.
 */
function randomLeaseId({ parts: { random } }: Backend): LeaseId {
  const idHalves = { leaseHigh: random.below(2 ** 31), leaseLow: random.below(2 ** 32) };
  return asOwnLeaseId(leaseIdOf(idHalves) ?? "1");
}

/** @throws EtcdError for a lease that unrelated keys may share. */
function refuseTtlLease(id: LeaseId): void {
  if (isTtlLeaseId(id)) throw etcdError(Code.invalidArgument, ttlLeaseMessage(id));
}

function toSeconds(durationMs: number): number {
  return Math.floor(durationMs / 1000);
}

/**
 * Checks only that the caller is a valid user. Used for etcd requests with lease id 0, which is
 * decoded as null and never names a lease. Quorate's own protocol cannot express id 0. So this
 * authorizes a request for lease 1 instead, without running it.
 */
function requireValidUser(sender: Sender): Promise<void> {
  return sender.authorize({ type: "LeaseTimeToLive", requestId: 1, leaseId: "1", keys: false });
}

async function timeToLive(
  backend: Backend,
  { id, keys: wantsKeys }: etcd.LeaseTimeToLiveRequest,
  call: Call,
  fitsBudget: (bytes: number) => boolean,
): Promise<etcd.Init<etcd.LeaseTimeToLiveResponse> | null> {
  const sender = backend.senderOf(call);
  if (id === null) {
    await requireValidUser(sender);
    return { header: backend.header(), ttl: -1 };
  }
  const request = { type: "LeaseTimeToLive", requestId: 1, leaseId: id, keys: wantsKeys } as const;
  let keys: Uint8Array[] = [];
  for (;;) {
    const keysAfter = keys.at(-1) ?? new Uint8Array(0);
    const page = await sender.send({ ...request, keysAfter }, call);
    const header = backend.header(page.revision);
    if (page.ttlMs === null) return { header, id, ttl: -1 };
    keys = keys.concat(page.keys);
    const bytes = keys.reduce((sum, { length }) => sum + LIST_ITEM_OVERHEAD_BYTES + 2 * length, 0);
    if (!fitsBudget(bytes)) return null;
    if (page.hasMoreKeys === true) continue;
    const ttl = toSeconds(page.ttlMs);
    const responseWithoutKeys = { header, id, ttl, grantedTtl: toSeconds(page.grantedTtlMs) };
    if (bytes <= SEND_IN_SLICES_ABOVE_BYTES) return { ...responseWithoutKeys, keys };
    await sendKeysInSlices(call, backend.parts.clock, responseWithoutKeys, keys);
    return {};
  }
}

/**
 * Serves one stream of keep-alive requests. They are processed concurrently, because each has to
 * wait for the Raft log. They are answered in order, because some clients match responses to
 * requests by position.
 */
class KeepAliveStream implements RequestStream<etcd.LeaseRef> {
  readonly #backend: Backend;
  readonly #call: Call;
  readonly #sender: Sender;
  readonly #responses: ResponseStream<etcd.LeaseKeepAliveResponse>;
  readonly #queue: PendingKeepAlive[] = [];
  #isHalfClosed = false;

  constructor(
    backend: Backend,
    call: Call,
    responses: ResponseStream<etcd.LeaseKeepAliveResponse>,
  ) {
    this.#backend = backend;
    this.#call = call;
    this.#sender = backend.senderOf(call);
    this.#responses = responses;
    responses.onDrain(() => this.#flush());
    call.onEnd(() => {
      for (const { memory } of this.#queue) memory?.release();
    });
  }

  onRequest({ id }: etcd.LeaseRef, memory?: RequestMemoryCharge): void {
    const pending: PendingKeepAlive = { result: null, memory };
    if (this.#queue.push(pending) >= PENDING_KEEP_ALIVES_MAX) this.#responses.setPaused(true);
    void this.#keepAlive(id).then((result) => {
      pending.result = result;
      this.#flush();
    });
  }

  onHalfClose(): void {
    this.#isHalfClosed = true;
    this.#flush();
  }

  async #keepAlive(id: etcd.HexId): Promise<KeepAliveResponse | EtcdError> {
    try {
      if (id === null) {
        await requireValidUser(this.#sender);
        return {};
      }
      refuseTtlLease(id);
      const request = { type: "LeaseKeepAlive", requestId: 1, leaseId: id } as const;
      return { id, ttl: toSeconds((await this.#sender.send(request, this.#call)).ttlMs) };
    } catch (error) {
      if (error instanceof EtcdError) return error;
      throw error;
    }
  }

  #flush(): void {
    const responses = this.#responses;
    while (responses.isWritable && !this.#call.isEnded) {
      const result = this.#queue[0]?.result ?? null;
      if (result === null) break;
      if (result instanceof EtcdError) {
        responses.end(result);
        return;
      }
      this.#queue.shift()?.memory?.release();
      responses.send({ header: this.#backend.header(), ...result });
    }
    if (this.#call.isEnded) return;
    if (this.#isHalfClosed && this.#queue.length === 0) responses.end();
    else if (this.#queue.length <= PENDING_KEEP_ALIVES_MAX / 2) responses.setPaused(false);
  }
}
