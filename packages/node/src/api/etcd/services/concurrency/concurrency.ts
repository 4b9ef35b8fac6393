/*
 * etcd's Lock and Election services. Each contender writes a key `NAME/LEASE_ID`. These keys form a
 * queue, and the oldest key holds the lock or wins the election. etcd's client libraries use the
 * same keys. In this file, "leader" means the winner of such an election, not the Raft leader.
 */
import type { KeyRecord, Operation, TxnReply } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { ReplyScheduler } from "../../../shared/reply-scheduler.ts";
import type { Backend } from "../../backend.ts";
import type { Call, Handlers, ResponseStream } from "../../rpc.ts";
import { EventMemory, estimateEncodedBytes } from "../../watch/event-memory.ts";
import { checkRequestSize, deleteRange } from "../kv/kv.ts";
import type { RangeReads } from "../kv/range-reads.ts";
import type { KeyChanges } from "./key-changes.ts";
import { deleteOperation, putOperation, LockQueue } from "./lock-queue.ts";

const EMPTY = new Uint8Array(0);

/**
 * The fixed cost of sending one Observe response, in addition to the size of its key and value.
 * `ReplyScheduler` uses this cost to limit the bytes sent per event loop turn.
 */
const RESPONSE_OVERHEAD_BYTES = 4096;

type ConcurrencyMethod =
  | "Lock"
  | "Unlock"
  | "Campaign"
  | "Proclaim"
  | "Leader"
  | "Observe"
  | "Resign";

export function concurrencyHandlers(
  backend: Backend,
  reads: RangeReads,
): Handlers<ConcurrencyMethod> {
  const openQueue = (name: Uint8Array, call: Call): LockQueue =>
    new LockQueue(backend, reads, name, call);
  const scheduler = new ReplyScheduler(backend.parts.clock);
  const runIfLeader = (
    leader: etcd.LeaderKey,
    operation: Operation,
    call: Call,
  ): Promise<TxnReply> => {
    const condition = { key: leader.key, target: "create", operand: leader.rev } as const;
    return openQueue(leader.name, call).runIfRevisionMatches(condition, operation);
  };
  return {
    Lock: withEtcdErrorCodes(async ({ name, lease }: etcd.LockRequest, call) => {
      const { key, revision } = await openQueue(name, call).acquire(lease, EMPTY);
      return { header: backend.header(revision), key };
    }),
    Unlock: withEtcdErrorCodes(async ({ key }: etcd.UnlockRequest, call) => {
      const request = { key, rangeEnd: EMPTY, prevKv: false };
      return { header: (await deleteRange(backend, request, call)).header ?? null };
    }),
    Campaign: withEtcdErrorCodes(async ({ name, lease, value }: etcd.CampaignRequest, call) => {
      const ticket = await openQueue(name, call).acquire(lease, value);
      const leader = { name, key: ticket.key, rev: ticket.createRevision, lease: ticket.lease };
      return { header: backend.header(ticket.revision), leader };
    }),
    Proclaim: withEtcdErrorCodes(async (request: etcd.ProclaimRequest, call) => {
      const leader = requireLeaderKey(request);
      const put = {
        ...putOperation(leader.key, request.value, leader.lease),
        ignoreLease: leader.lease === null,
      };
      const reply = leader.rev > 0 ? await runIfLeader(leader, put, call) : null;
      if (reply?.answer.succeeded !== true) {
        throw new EtcdError(Code.unknown, "election: not leader");
      }
      return { header: backend.header(reply.revision) };
    }),
    Resign: withEtcdErrorCodes(async (request: etcd.ResignRequest, call) => {
      const leader = { ...requireLeaderKey(request), rev: Math.max(0, request.leader?.rev ?? 0) };
      const { revision } = await runIfLeader(leader, deleteOperation(leader.key), call);
      return { header: backend.header(revision) };
    }),
    Leader: withEtcdErrorCodes(async ({ name }: etcd.LeaderRequest, call) => {
      const { revision, kvs } = await openQueue(name, call).readOldest();
      if (kvs[0] === undefined) throw new EtcdError(Code.unknown, "election: no leader");
      return { header: backend.header(revision), kv: kvs[0] };
    }),
    Observe: ({ name }, call, responses) =>
      observe(openQueue(name, call), call, createSender(responses, call, { backend, scheduler })),
  };
}

/**
 * Wraps a handler so that it reports `NotFound` and `InvalidArgument` as `Unknown`. etcd does the
 * same, because it runs these methods through an internal client that drops status codes. Other
 * codes, such as `Unavailable` and `PermissionDenied`, are kept, because clients act on them.
 */
function withEtcdErrorCodes<Request, Response>(
  handler: (request: Request, call: Call) => Promise<Response>,
): (request: Request, call: Call) => Promise<Response> {
  const droppedCodes = new Set<number>([Code.notFound, Code.invalidArgument]);
  return async (request, call) => {
    try {
      checkRequestSize(call);
      return await handler(request, call);
    } catch (error) {
      if (!(error instanceof EtcdError) || !droppedCodes.has(error.code)) throw error;
      throw new EtcdError(Code.unknown, error.message, { cause: error });
    }
  };
}

function requireLeaderKey({ leader }: etcd.ResignRequest): etcd.LeaderKey {
  if (leader === null) throw new EtcdError(Code.unknown, '"leader" field must be provided');
  return leader;
}

type SendLeaderRecord = (kv: KeyRecord, revision: number) => Promise<void>;

/**
 * Creates the function that sends the leader's key and value to one observer. Thousands of
 * observers may need the same large value. So each send waits until the scheduler gives it a turn,
 * the stream is writable, and the node's memory budget has room.
 */
function createSender(
  responses: ResponseStream<etcd.LeaderResponse>,
  call: Call,
  { backend, scheduler }: { readonly backend: Backend; readonly scheduler: ReplyScheduler },
): SendLeaderRecord {
  let pendingRecord: { kv: KeyRecord; revision: number; resolve: () => void } | null = null;
  const scheduleSend = (): void => scheduler.add(source);
  const memory = new EventMemory(call.account, backend.parts.clock, scheduleSend);
  const requestMemoryOrEndStream = (bytes: number): boolean => {
    if (memory.canHold(bytes)) return true;
    const shortfall = memory.wait(bytes)?.refusal;
    if (shortfall === undefined) return false;
    responses.end(new EtcdError(Code.unavailable, `quorate: ${shortfall.message}`));
    return false;
  };
  const source = {
    sendNext(): number {
      if (pendingRecord === null) return 0;
      const { kv, revision, resolve } = pendingRecord;
      const bytes = kv.key.length + kv.value.length;
      if (
        !call.isEnded &&
        !(responses.isWritable && requestMemoryOrEndStream(estimateEncodedBytes(bytes)))
      ) {
        return 0;
      }
      pendingRecord = null;
      memory.hold(0);
      responses.send({ header: backend.header(revision), kv });
      resolve();
      return RESPONSE_OVERHEAD_BYTES + bytes;
    },
  };
  responses.onDrain(scheduleSend);
  call.onEnd(() => {
    memory.hold(0);
    scheduleSend();
  });
  return (kv, revision) =>
    new Promise((resolve) => {
      pendingRecord = { kv, revision, resolve };
      scheduleSend();
    });
}

/**
 * Streams an election's leader to an observer until the call ends. Sends the current leader's
 * record, and another whenever the leader calls Proclaim or a new leader is elected.
 */
async function observe(queue: LockQueue, call: Call, sendRecord: SendLeaderRecord): Promise<void> {
  let lastSent: KeyRecord | null = null;
  const sendIfChanged: SendLeaderRecord = async (kv, revision) => {
    if (kv.modRevision === lastSent?.modRevision && Buffer.compare(kv.key, lastSent.key) === 0) {
      return;
    }
    lastSent = kv;
    await sendRecord(kv, revision);
  };
  while (!call.isEnded) {
    const { revision, kvs } = await queue.readOldest();
    if (kvs[0] !== undefined) await sendIfChanged(kvs[0], revision);
    const key = kvs[0]?.key;
    const changes = queue.watchChanges(
      [key === undefined ? queue.range : { key, rangeEnd: EMPTY }],
      revision,
      false,
    );
    await followLeader(changes, key, sendIfChanged).finally(() => changes.close());
  }
}

/**
 * Sends each new value of the leader's key. If there is no leader yet (`leaderKey` is undefined),
 * follows the first key that a candidate creates. Returns when the followed key is deleted, or when
 * the watch has missed events because of a compaction or a stuck member.
 */
async function followLeader(
  changes: KeyChanges,
  leaderKey: Uint8Array | undefined,
  send: SendLeaderRecord,
): Promise<void> {
  let key = leaderKey;
  for (let events = await changes.next(); events !== null; events = await changes.next()) {
    for (const { type, kv } of events) {
      key ??= kv.key;
      if (Buffer.compare(kv.key, key) !== 0) continue;
      if (type === "delete") return;
      await send(kv, kv.modRevision);
    }
  }
}
