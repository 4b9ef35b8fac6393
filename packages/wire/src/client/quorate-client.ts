import type {
  LinkFault,
  MembersChange,
  MemberStatus,
  NodeStatus,
} from "../protocol/client-messages.ts";
import { Dialer } from "../net/index.ts";
import { clientHello } from "../protocol/client-hello.ts";
import { FRAGMENTS_CAPABILITY } from "../protocol/fragment.ts";
import { HISTORY_CAPABILITY, SHARED_ENTRIES_CAPABILITY } from "../protocol/hello.ts";
import type { LogIndex, NodeId } from "../protocol/ids.ts";
import type { LeaseId } from "../protocol/store.ts";
import type { ByteSource } from "./byte-argument.ts";
import { type CallRequest, callRequest } from "./call-request.ts";
import {
  changeArgument,
  clusterIdArgument,
  faultsArgument,
  faultsTtlArgument,
  nodeIdArgument,
} from "./change-argument.ts";
import { CallsUnderWay } from "./calls-under-way.ts";
import { ClientCalls, orRejected } from "./client-calls.ts";
import type {
  ChangeMembersOptions,
  ChangeMembersResult,
  DeleteResult,
  GetOptions,
  MoveLeaderResult,
  PutResult,
  QuorateClientOptions,
  RequestOptions,
  StatusOptions,
} from "./client-options.ts";
import { type ClientPlatform, systemPlatform } from "./client-platform.ts";
import { endpointArgument, endpointsArgument } from "./endpoint-argument.ts";
import { invalidArgument } from "./invalid-argument.ts";
import { LIMIT_OPTIONS, REQUEST_OPTIONS } from "./known-options.ts";
import { KnownNodes } from "./known-nodes.ts";
import { MemberSync } from "./member-sync.ts";
import { NodeInspector } from "./node-inspector.ts";
import { NodeSearch } from "./node-search.ts";
import { PassedOptions } from "./options-argument.ts";
import type { Keys } from "./store/keys.ts";
import type { Lease, TimeToLive, TimeToLiveOptions } from "./store/lease.ts";
import type { LeaseReference } from "./store/lease-argument.ts";
import { LeaseCalls } from "./store/lease-calls.ts";
import type { GrantLeaseOptions } from "./store/lease-calls.ts";
import type { ListResult } from "./store/list.ts";
import type { ListOptions, RangeOptions } from "./store/range-options.ts";
import type { RecordStream } from "./store/range-reader.ts";
import { Reads, type ValueResult } from "./store/reads.ts";
import type { Steps } from "./store/step.ts";
import type { Branches, TransactionResult } from "./store/transaction.ts";
import type {
  CompactResult,
  ConditionalPutOptions,
  ConditionalPutResult,
  DeleteOptions,
  DeleteRangeOptions,
  DeleteRangeResult,
  PutOptions,
  UnchangedSince,
} from "./store/write-options.ts";
import { campaign, ElectionObserver, type Leadership, leaderOf } from "./store/election.ts";
import { lock, type Lock, type LockOptions } from "./store/lock.ts";
import type { StoredRecord } from "./store/stored-record.ts";
import type { TurnParts } from "./store/turn.ts";
import type { Watch, WatchOptions } from "./store/watch-options.ts";
import { Watches } from "./store/watches.ts";
import { Writes } from "./store/writes.ts";
import {
  handlersArgument,
  LinkSubscription,
  streamSettingsOf,
  type SubscribeOptions,
  type Subscription,
  type SubscriptionHandlers,
} from "./subscription.ts";

const TIMEOUT_MS = 5000;
const CONNECT_TIMEOUT_MS = 1000;
const KEEP_ALIVE = { intervalMs: 500, silenceMs: 2000 } as const;

const CAPABILITIES = [FRAGMENTS_CAPABILITY, HISTORY_CAPABILITY, SHARED_ENTRIES_CAPABILITY];

const STATUS_OPTIONS = [...REQUEST_OPTIONS, "member"];
const CLIENT_OPTIONS = ["endpoints", "clusterId", "timeoutMs", "clientName", "sessions"];
const CHANGE_OPTIONS = [...LIMIT_OPTIONS, "expectedConfigurationIndex", "force", "dryRun"];

/**
 * A client of one cluster. It connects to a node when it first needs it, finds the leader, keeps
 * one connection to each node that it used, and retries what is safe to retry until a request's
 * time is over. Every method rejects with a {@link RequestError} and with nothing else.
 *
 * What is passed is checked and copied when it is passed. What cannot be meant is refused as
 * `invalid` before anything is sent: by a throw where no promise is returned, else by a rejection.
 * Options that are null have their default.
 *
 * A fulfilled write is committed and on the disks of a majority. A rejected one says whether it
 * was certainly not applied, or may have been or yet be. No read goes back behind what this client
 * has read or written before, whichever nodes answer (Diss. §6.4; rule: monotonic sessions).
 */
export class QuorateClient {
  readonly #nodes: KnownNodes;
  readonly #calls: ClientCalls;
  readonly #parts: TurnParts;

  /** `platform`: what it runs on, for a simulator; the machine's own. */
  constructor(options: QuorateClientOptions, platform: ClientPlatform = systemPlatform) {
    const passed = new PassedOptions(options, CLIENT_OPTIONS);
    const endpoints = endpointsArgument(passed.get("endpoints"));
    const clientName = passed.get("clientName") ?? "";
    if (typeof clientName !== "string") throw invalidArgument("clientName", clientName, "text");
    const timeoutMs = passed.timeoutMs(TIMEOUT_MS);
    const clusterId = passed.get("clusterId");
    this.#nodes = new KnownNodes({
      endpoints,
      clusterId: clusterId === null ? null : clusterIdArgument(clusterId),
      link: {
        hello: clientHello(clientName, platform.newBootId(), CAPABILITIES),
        dialer: new Dialer({ stack: platform.stack }),
        connectTimeoutMs: Math.min(CONNECT_TIMEOUT_MS, timeoutMs),
        keepAlive: KEEP_ALIVE,
        stack: platform.stack,
      },
      onHistoryChanged: (why) => this.#calls.historyChanged(why),
    });
    const search = new NodeSearch(this.#nodes, platform);
    const underWay = new CallsUnderWay(platform.stack);
    const members = new MemberSync(this.#nodes, platform.stack);
    const context = { platform, nodes: this.#nodes, search, members, underWay };
    const sessions = passed.flag("sessions", true);
    this.#calls = new ClientCalls(context, { timeoutMs, sessions });
    this.#parts = {
      calls: this.#calls,
      reads: new Reads(this.#calls),
      writes: new Writes(this.#calls),
      watches: new Watches(this.#calls),
      leases: new LeaseCalls(this.#calls),
    };
  }

  /** Every endpoint that was given or learned so far. */
  get endpoints(): readonly string[] {
    return this.#nodes.endpoints;
  }

  /** Reads a key. */
  get(key: ByteSource, options?: GetOptions): Promise<ValueResult> {
    return orRejected(() => this.#parts.reads.get(key, options));
  }

  /** Reads keys into memory. For more than fit there: {@link range}. */
  list(keys: Keys, options: ListOptions = {}): Promise<ListResult> {
    return orRejected(() => this.#parts.reads.list(keys, options));
  }

  /**
   * Reads however many keys one after the other, all as they were at one revision:
   * `for await (const record of client.range({ prefix: "users/" }))`.
   *
   * @throws RequestError `invalid`.
   */
  range(keys: Keys, options: RangeOptions = {}): RecordStream {
    return this.#parts.reads.range(keys, options);
  }

  /** Sets a key. */
  put(key: ByteSource, value: ByteSource, options?: PutOptions): Promise<PutResult> {
    return orRejected(() => this.#parts.writes.put(key, value, options));
  }

  /** Sets a key where there is none. Tells what it holds where there is one. */
  putIfAbsent(
    key: ByteSource,
    value: ByteSource,
    options: ConditionalPutOptions = {},
  ): Promise<ConditionalPutResult> {
    return orRejected(() => this.#parts.writes.putIf(null, key, value, options));
  }

  /**
   * Sets a key where nobody changed it since `since`, which is what a read of it found, or its
   * modRevision. Tells what it holds now where somebody did.
   */
  putIfUnchanged(
    key: ByteSource,
    value: ByteSource,
    since: UnchangedSince,
    options: ConditionalPutOptions = {},
  ): Promise<ConditionalPutResult> {
    return orRejected(() => this.#parts.writes.putIf(since, key, value, options));
  }

  /** Removes a key; where it does not exist, nothing changes. */
  delete(key: ByteSource, options: DeleteOptions = {}): Promise<DeleteResult> {
    return orRejected(() => this.#parts.writes.delete(key, options));
  }

  /** Removes all of these keys as one change. */
  deleteRange(keys: Keys, options: DeleteRangeOptions = {}): Promise<DeleteRangeResult> {
    return orRejected(() => this.#parts.writes.deleteRange(keys, options));
  }

  /**
   * Does several things as one change, where conditions hold:
   *
   *     await client.txn({
   *       compare: [compare("stock", "value", "=", "1")],
   *       success: [op.put("stock", "0"), op.put("order/7", "paid")],
   *       failure: [op.list("stock")],
   *     });
   */
  txn<const Success extends Steps, const Failure extends Steps>(
    transaction: Branches<Success, Failure>,
    options: RequestOptions = {},
  ): Promise<TransactionResult<Success, Failure>> {
    return orRejected(() => this.#parts.writes.txn(transaction, options));
  }

  /**
   * Hands a command to the application that the cluster's members run beside the store, and resolves with
   * its answer. Fulfilled, the command is committed and applied at the leader. Where the outcome is
   * `unknown` it may still be applied: only the application can tell.
   */
  apply(command: ByteSource, options: RequestOptions = {}): Promise<Uint8Array> {
    return orRejected(() => this.#parts.writes.apply(command, options));
  }

  /** Forgets what keys held before `revision`, which becomes the oldest that can be read. */
  compact(revision: number, options: RequestOptions = {}): Promise<CompactResult> {
    return orRejected(() => this.#parts.writes.compact(revision, options));
  }

  /**
   * Begins a lease of `ttlMs`, and keeps it alive in the background. Keys that are put with it are deleted
   * when it ends. The cluster makes it 2 s at least.
   */
  grantLease(ttlMs: number, options: GrantLeaseOptions = {}): Promise<Lease> {
    return orRejected(() => this.#parts.leases.grant(ttlMs, options));
  }

  /** Ends a lease and deletes its keys, as one change. Fulfilled, too, where it is over already. */
  revokeLease(lease: LeaseReference, options: RequestOptions = {}): Promise<void> {
    return orRejected(() => this.#parts.leases.revoke(lease, options));
  }

  /** Gives a lease its whole time again, once. The time, in ms; null: the lease is over. */
  keepLeaseAlive(lease: LeaseReference, options: RequestOptions = {}): Promise<number | null> {
    return orRejected(() => this.#parts.leases.keepAlive(lease, options));
  }

  /** The time that a lease has left, and its keys. */
  timeToLive(lease: LeaseReference, options: TimeToLiveOptions = {}): Promise<TimeToLive> {
    return orRejected(() => this.#parts.leases.timeToLive(lease, options));
  }

  /** All leases of the cluster: the one that ends first comes first. */
  leases(options: RequestOptions = {}): Promise<readonly LeaseId[]> {
    return orRejected(() => this.#parts.leases.list(options));
  }

  /**
   * Tells every change of some keys: `for await (const { events } of client.watch({ prefix: "users/" }))`.
   *
   * @throws RequestError `invalid`, or `closed`.
   */
  watch(keys: Keys, options: WatchOptions = {}): Watch {
    return this.#parts.watches.watch(keys, options);
  }

  /**
   * Waits until this client is the only one that holds the lock `name`. Each contender has the key
   * `name/LEASE-ID`, as with etcd's clients; other keys below the name do not matter.
   */
  lock(name: ByteSource, options: LockOptions = {}): Promise<Lock> {
    return lock(this.#parts, name, options);
  }

  /** Waits until this client leads the election `name`. Others see `value`. */
  campaign(name: ByteSource, value: ByteSource, options: LockOptions = {}): Promise<Leadership> {
    return campaign(this.#parts, name, value, options);
  }

  /** Who leads the election `name`: its key, and what it proclaimed; null: nobody. */
  leader(name: ByteSource, options: RequestOptions = {}): Promise<StoredRecord | null> {
    return leaderOf(this.#parts, name, options);
  }

  /**
   * Who leads the election `name`, and then each new value and each new leader; silent while nobody does.
   *
   * @throws RequestError `invalid`.
   */
  observe(
    name: ByteSource,
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncIterableIterator<StoredRecord> & AsyncDisposable {
    return new ElectionObserver(this.#parts, name, options);
  }

  /** What the node at `endpoint` (`host:port`) reports about itself. Asked once. */
  status(endpoint: string, options: StatusOptions = {}): Promise<NodeStatus> {
    return orRejected(() => {
      const pinnedTo = endpointArgument("endpoint", endpoint);
      const passed = new PassedOptions(options, STATUS_OPTIONS);
      const member = passed.get("member");
      const fields = member === null ? {} : { member: nodeIdArgument("member", member) };
      const request = callRequest("Status", {
        verb: "status",
        say: () => fields,
        read: ({ status }) => {
          if (member === null) this.#nodes.learn(pinnedTo, status);
          return status;
        },
      });
      return this.#call(passed, { ...request, pinnedTo });
    });
  }

  /** Hands leadership to `target`, or to whichever voter is best caught up (null). */
  moveLeader(
    target: NodeId | null = null,
    options: RequestOptions = {},
  ): Promise<MoveLeaderResult> {
    return orRejected(() => {
      const successor = target === null ? null : nodeIdArgument("target", target);
      const request = callRequest("MoveLeader", {
        verb: "move of the leader",
        say: () => ({ target: successor }),
        read: ({ leaderId, term }) => ({ leaderId, term }),
      });
      return this.#call(new PassedOptions(options, REQUEST_OPTIONS), request);
    });
  }

  /**
   * Changes who belongs to the cluster (Raft §6): resolves when the first configuration of the
   * change is committed. What catches up or leaves goes on by itself: see the members of a status.
   */
  changeMembers(
    change: MembersChange,
    options: ChangeMembersOptions = {},
  ): Promise<ChangeMembersResult> {
    return orRejected(() => {
      const checked = changeArgument(change);
      const passed = new PassedOptions(options, CHANGE_OPTIONS);
      const expectedConfigurationIndex = passed.count("expectedConfigurationIndex", 0);
      const flags = { force: passed.flag("force", false), dryRun: passed.flag("dryRun", false) };
      const request = callRequest("ChangeMembers", {
        verb: "change of members",
        say: () => ({ change: checked, expectedConfigurationIndex, ...flags }),
        read: ({ configurationIndex, steps }) => ({ configurationIndex, steps }),
      });
      return this.#call(passed, request);
    });
  }

  /**
   * Puts `rules` in the place of the faults of the lines of the node at `endpoint` (`host:port`),
   * for `ttlMs`; none of them: its lines are well again. Refused as `faultsNotAllowed` by a node
   * that was not started with `--allow-faults`. Resolves with the time that they last, in ms.
   */
  setFaults(
    endpoint: string,
    rules: readonly LinkFault[],
    ttlMs: number,
    options: RequestOptions = {},
  ): Promise<number> {
    return orRejected(() => {
      const pinnedTo = endpointArgument("endpoint", endpoint);
      const faults = faultsArgument(rules);
      const lastingMs = faults.length === 0 ? 0 : faultsTtlArgument(ttlMs);
      const request = callRequest("SetFaults", {
        verb: "setting of faults",
        say: () => ({ rules: faults, ttlMs: lastingMs }),
        read: (reply) => reply.ttlMs,
      });
      const passed = new PassedOptions(options, REQUEST_OPTIONS);
      return this.#call(passed, { ...request, pinnedTo });
    });
  }

  /**
   * The log, trace, timings and faults of the node at `endpoint` (`host:port`). `options` hold for each call.
   *
   * @throws RequestError `invalid`.
   */
  inspect(endpoint: string, options: RequestOptions = {}): NodeInspector {
    const pinnedTo = endpointArgument("endpoint", endpoint);
    const passed = new PassedOptions(options, REQUEST_OPTIONS);
    return new NodeInspector((request) => this.#call(passed, { ...request, pinnedTo }));
  }

  /** The members as `endpoint` (`host:port`) knows them. Asked once. */
  async members(
    endpoint: string,
    options: RequestOptions = {},
  ): Promise<{
    readonly configurationIndex: LogIndex;
    readonly members: readonly MemberStatus[];
  }> {
    const { configurationIndex, members } = await this.status(endpoint, options);
    return { configurationIndex, members };
  }

  /**
   * Follows the state and the events of the node at `endpoint` (`host:port`).
   *
   * @throws RequestError `invalid`, or `closed` once the client is.
   */
  subscribe(
    endpoint: string,
    handlers: SubscriptionHandlers,
    options: SubscribeOptions = {},
  ): Subscription {
    const address = endpointArgument("endpoint", endpoint);
    const checked = handlersArgument(handlers);
    const settings = streamSettingsOf(options);
    return new LinkSubscription(this.#nodes.link(address), this.#calls, checked, settings);
  }

  /**
   * Ends every subscription without a word, every watch and range with a RequestError `closed`, and so
   * every request: a write that a node may have is `unknown`, everything else `notApplied`. Leases are not
   * kept alive any more, and end by their time. Then closes the connections; returns without waiting for
   * the other sides.
   */
  close(): Promise<void> {
    this.#calls.close();
    this.#nodes.close();
    return Promise.resolve();
  }

  /** For `await using`: {@link close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #call<Result>(options: PassedOptions, request: CallRequest<Result>): Promise<Result> {
    return this.#calls.call(0, this.#calls.limitsOf(options), request);
  }
}
