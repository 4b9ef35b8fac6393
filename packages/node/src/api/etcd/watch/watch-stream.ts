import type {
  Init,
  ResponseHeader,
  WatchCreateRequest,
  WatchId,
  WatchRequest,
  WatchResponse,
} from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Account } from "../../../budget/account.ts";
import type { KvStateMachine } from "../../../kv/kv-state-machine.ts";
import type { Clock, Timer } from "../../../ports/clock.ts";
import type { NodeService } from "../../../service/node-service.ts";
import type { Refusal } from "../../../service/refusal.ts";
import { describeRefusal } from "../../../service/refusal.ts";
import type { RequestContext } from "../../../service/request-context.ts";
import type { ReplyScheduler, ReplySource } from "../../shared/reply-scheduler.ts";
import { toGrpcStatus } from "../errors.ts";
import type { RequestMemoryCharge, RequestStream, ResponseStream } from "../rpc.ts";
import { type EtcdWatch, toNativeWatch } from "./etcd-watch.ts";
import { joinParts } from "./event-parts.ts";
import { EventMemory } from "./event-memory.ts";
import { type Rejection, type WatchCount, WatchTable } from "./watch-table.ts";
import { PermissionCheck } from "../../../service/access/permission-check.ts";

/** The watch id of a response that is not about one particular watch. */
const NO_WATCH_ID = -1;
/**
 * The reply scheduler limits the work per event loop iteration, and measures that work in bytes
 * sent. Other work is therefore given a cost in bytes too. This is the fixed cost of one `sendNext`
 * call. The size of the events that the call reads is added to it.
 */
const STEP_COST_BYTES = 4096;
/**
 * The cost, for the reply scheduler, of checking whether one watch is up to date for a progress
 * request.
 */
const PROGRESS_CHECK_COST_BYTES = 16;
/** With this many requests waiting, no more are read. */
const QUEUED_REQUESTS_MAX = 16;
/** How often a progress request checks whether the store has reached the revision that it needs. */
const PROGRESS_POLL_MS = 20;
/** With `progress_notify`, a watch gets a response this often even if the store is idle, as in etcd. */
const IDLE_PROGRESS_INTERVAL_MS: number = 10 * 60 * 1000;

/**
 * The cancel reason of a watch whose revision was compacted. etcd sends none, which leaves the npm
 * client `etcd3` with an empty error message.
 */
const COMPACTED_CANCEL_REASON = "etcdserver: mvcc: required revision has been compacted";

/**
 * Status code names for the text of an access error. The Go client matches that exact text to
 * decide whether to log in again.
 */
const CODE_NAMES: Readonly<Record<number, string>> = {
  [Code.invalidArgument]: "InvalidArgument",
  [Code.permissionDenied]: "PermissionDenied",
  [Code.unauthenticated]: "Unauthenticated",
};

export interface WatchStreamOptions {
  readonly service: Pick<NodeService, "watch" | "access">;
  readonly store: Pick<KvStateMachine, "revision" | "compactRevision">;
  /** `revision` is the newest revision that this node has applied, or has reported in any reply. */
  readonly backend: { readonly revision: number; header(revision?: number): ResponseHeader };
  readonly context: RequestContext;
  readonly watchCount: WatchCount;
  readonly account: Account;
  readonly responses: ResponseStream<WatchResponse>;
  readonly scheduler: ReplyScheduler;
  readonly clock: Clock;
}

/**
 * Serves one gRPC stream of etcd's Watch method, which may carry many watches. For backpressure,
 * the stream works in steps. Each step is one `sendNext` call, which serves one request or sends
 * one watch's next events. A step runs only once the client has read the previous responses and the
 * memory budget has room. Between steps, a watch keeps only its position in the store's history,
 * and buffers no events.
 */
export class WatchStream implements RequestStream<WatchRequest>, ReplySource {
  readonly #options: WatchStreamOptions;
  readonly #watches: WatchTable;
  readonly #requests: { request: WatchRequest; memory: RequestMemoryCharge | undefined }[] = [];
  readonly #memory: EventMemory;
  /**
   * The watch that must be served before any other, because it is partway through sending one
   * revision's events, or is waiting for memory.
   */
  #unfinishedWatch: EtcdWatch | null = null;
  /** The permission check of the first queued request. */
  readonly #permissionCheck: PermissionCheck;
  #isCatchingUp = false;
  /**
   * The revision that the store must reach before the pending progress request is answered. Null if
   * no progress request is pending.
   */
  #minProgressRevision: number | null = null;
  #progressTimer: Timer | null = null;
  #idleProgressTimer: Timer;
  #isClosed = false;

  constructor(options: WatchStreamOptions) {
    const { service, responses, clock } = options;
    this.#options = options;
    this.#memory = new EventMemory(options.account, clock, this.#scheduleStep);
    this.#permissionCheck = new PermissionCheck(service.access, () =>
      this.#pauseRequestsForCatchUp(),
    );
    this.#watches = new WatchTable({ ...options, onReady: this.#scheduleStep });
    this.#idleProgressTimer = clock.after(IDLE_PROGRESS_INTERVAL_MS, () =>
      this.#sendIdleProgress(),
    );
    responses.onDrain(this.#scheduleStep);
    service.access.addRevocationListener(this.#recheckPermissions);
  }

  onRequest(request: WatchRequest, memory?: RequestMemoryCharge): void {
    if (this.#requests.push({ request, memory }) >= QUEUED_REQUESTS_MAX) {
      this.#options.responses.setPaused(true);
    }
    this.#scheduleStep();
  }

  /**
   * Keeps the watches open, because a client of the JSON gateway ends its request body before it
   * reads the events.
   */
  onHalfClose(): void {}

  /** Releases the watches, timers and memory, once the gRPC stream has ended. */
  close(): void {
    this.#isClosed = true;
    for (const { id } of this.#watches.all()) this.#watches.close(id);
    for (const { memory } of this.#requests.splice(0)) memory?.release();
    this.#memory.hold(0);
    this.#progressTimer?.cancel();
    this.#idleProgressTimer.cancel();
    this.#options.service.access.removeRevocationListener(this.#recheckPermissions);
    this.#options.scheduler.remove(this);
  }

  sendNext(): number {
    if (this.#isClosed || !this.#options.responses.isWritable) return 0;
    const hasRequest = this.#requests.length > 0 && !this.#isCatchingUp;
    let bytes = STEP_COST_BYTES;
    if (hasRequest && !this.#isMidRevision) {
      this.#serveRequest();
    } else {
      const watch = this.#unfinishedWatch ?? this.#watches.takeReady();
      // `#memory` schedules the next step once the wait for memory ends.
      if (watch !== null && !this.#sendNextEvents(watch)) return bytes + watch.pulledBytes;
      bytes += watch?.pulledBytes ?? 0;
    }
    const isDrained = this.#unfinishedWatch === null && !this.#watches.hasReady;
    if (isDrained) bytes += this.#answerProgress();
    if (!isDrained || hasRequest) this.#scheduleStep();
    return bytes;
  }

  get #isMidRevision(): boolean {
    return this.#unfinishedWatch?.isMidRevision === true;
  }

  readonly #scheduleStep = (): void => {
    if (!this.#isClosed) this.#options.scheduler.add(this);
  };

  #serveRequest(): void {
    const { backend, responses } = this.#options;
    const request = this.#requests[0]?.request;
    if (request === undefined) return;
    const { createRequest, cancelRequest, progressRequest } = request;
    if (createRequest !== null && this.#awaitsPermissionCheck(createRequest)) return;
    this.#requests.shift()?.memory?.release();
    this.#permissionCheck.resetCatchUp();
    if (createRequest !== null) this.#create(createRequest);
    else if (cancelRequest !== null) this.#cancel(cancelRequest.watchId, {});
    else if (progressRequest !== null) this.#minProgressRevision ??= backend.revision;
    if (this.#requests.length === 0) responses.setPaused(false);
  }

  /**
   * Whether the permission check must wait for this node to apply the latest log entries, which may
   * grant the permission. A denial is not handled here: the service checks again when the watch is
   * opened.
   */
  #awaitsPermissionCheck(request: WatchCreateRequest): boolean {
    return (
      this.#permissionCheck.authorize(
        toNativeWatch(request, 0, 0),
        this.#options.context.caller,
      ) === "wait"
    );
  }

  #pauseRequestsForCatchUp(): () => void {
    this.#isCatchingUp = true;
    return () => {
      this.#isCatchingUp = false;
      this.#scheduleStep();
    };
  }

  #create(request: WatchCreateRequest): void {
    const { backend, store } = this.#options;
    if (request.startRevision < 0) return this.#reject(COMPACTED_CANCEL_REASON);
    const watchId = this.#watches.idFor(request);
    const watch = this.#watches.open(request, watchId, backend.revision);
    const isCompacted = typeof watch !== "string" && "code" in watch && watch.code === "compacted";
    if (!isCompacted && (typeof watch === "string" || "code" in watch)) {
      this.#reject(watch);
      return;
    }
    this.#watches.markIdUsed(request);
    this.#send({ watchId, created: true });
    if (!isCompacted) return;
    const { compactRevision } = store;
    this.#send({ watchId, canceled: true, compactRevision, cancelReason: COMPACTED_CANCEL_REASON });
  }

  #reject(rejection: Rejection): void {
    const isText = typeof rejection === "string";
    if (!isText && this.#endStreamIfTemporary(rejection)) return;
    const cancelReason = isText ? rejection : this.#formatReason(rejection);
    this.#send({ watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason });
  }

  /**
   * Ends the whole stream with `Unavailable` if the refusal is temporary. Clients never retry a
   * cancelled watch, but they do reopen an unavailable stream, possibly on another node.
   */
  #endStreamIfTemporary(refusal: Refusal): boolean {
    if (refusal.code !== "behind" && refusal.code !== "notUpgraded") return false;
    this.#endUnavailable(refusal);
    return true;
  }

  #endUnavailable(refusal: Refusal): void {
    this.#options.responses.end(new EtcdError(Code.unavailable, this.#formatReason(refusal)));
    this.close();
  }

  #cancel(watchId: WatchId, fields: Init<WatchResponse>): void {
    if (this.#unfinishedWatch?.id === watchId) {
      this.#unfinishedWatch = null;
      this.#memory.hold(0);
    }
    if (this.#watches.close(watchId)) this.#send({ watchId, canceled: true, ...fields });
  }

  #fail(watch: EtcdWatch, refusal: Refusal): void {
    if (this.#endStreamIfTemporary(refusal)) return;
    const { compactRevision } = refusal;
    const cancelReason =
      compactRevision === undefined ? this.#formatReason(refusal) : COMPACTED_CANCEL_REASON;
    this.#cancel(watch.id, { compactRevision: compactRevision ?? 0, cancelReason });
  }

  /**
   * Reads the watch's next events and sends them. Returns false if the watch has to wait for
   * memory.
   */
  #sendNextEvents(watch: EtcdWatch): boolean {
    const { backend, responses } = this.#options;
    const { encoding } = responses;
    this.#unfinishedWatch = watch;
    const pullResult = watch.pull(this.#memory, encoding);
    if (pullResult === "noRoom") return this.#waitForMemory(watch);
    if (pullResult !== null && "code" in pullResult) {
      this.#fail(watch, pullResult);
      return true;
    }
    if (!watch.mustBeServedNext) this.#unfinishedWatch = null;
    this.#memory.hold(watch.memoryBytes);
    if (pullResult !== null) {
      // etcd puts the store's revision in the header. We put the last delivered revision there,
      // because some clients resume after the header's revision and would otherwise skip events.
      const { revision, fragment, events, encodedEvents } = pullResult;
      const response = { header: backend.header(revision), watchId: watch.id, fragment, events };
      if (encodedEvents === undefined) responses.send(response);
      else for (const bytes of joinParts(response, encodedEvents, encoding)) responses.write(bytes);
    }
    return true;
  }

  /**
   * Returns false while the watch must keep waiting. If the wait fails, this ends the watch or the
   * stream with an error, so that the watch does not stall silently.
   */
  #waitForMemory(watch: EtcdWatch): boolean {
    const failure = this.#memory.wait(watch.neededBytes);
    if (failure === null) return false;
    if (failure.isPermanent && watch.hasLargeRevision) {
      const message = `a large revision does not fit beside the open connections and watches, so watch with fragment, or without prev_kv: ${failure.refusal.message}`;
      this.#fail(watch, { code: "tooLarge", message });
    } else {
      this.#endUnavailable(failure.refusal);
    }
    return true;
  }

  /**
   * Answers the pending progress request with the store's revision, if that is safe. After a
   * reconnect, clients resume every watch of the stream from that revision. So the answer waits
   * while any watch has unsent events, or is to start at a future revision. Returns the cost of the
   * check (see `PROGRESS_CHECK_COST_BYTES`).
   */
  #answerProgress(): number {
    const { store, clock } = this.#options;
    // Without watches the request gets no answer, as in etcd, which sends the answer through one of
    // the watches.
    if (this.#watches.size === 0) this.#minProgressRevision = null;
    if (this.#minProgressRevision === null || this.#isClosed) return 0;
    if (
      store.revision >= this.#minProgressRevision &&
      this.#watches.checkAllCurrentAndQueueLagging()
    ) {
      this.#minProgressRevision = null;
      this.#send({ watchId: NO_WATCH_ID }, store.revision);
    } else {
      this.#progressTimer ??= clock.after(PROGRESS_POLL_MS, () => {
        this.#progressTimer = null;
        this.#scheduleStep();
      });
    }
    return PROGRESS_CHECK_COST_BYTES * this.#watches.size;
  }

  #sendIdleProgress(): void {
    const { clock, store, responses } = this.#options;
    this.#idleProgressTimer = clock.after(IDLE_PROGRESS_INTERVAL_MS, () =>
      this.#sendIdleProgress(),
    );
    for (const watch of this.#watches.all()) {
      const isDue =
        watch.wantsProgress && watch.wasIdleThisInterval && this.#unfinishedWatch === null;
      if (isDue && responses.isWritable && watch.syncState() === "current") {
        this.#send({ watchId: watch.id }, store.revision);
      }
      watch.wasIdleThisInterval = true;
    }
  }

  /** Ends the watches whose user has lost read permission. Undelivered events are not sent. */
  readonly #recheckPermissions = (): void => {
    for (const watch of this.#watches.all()) {
      const refusal = watch.source.recheckPermission();
      if (refusal === null) continue;
      // Do not send the cancellation now: another watch may be partway through a fragmented
      // response, which must not be interrupted. It is sent when this watch is next served.
      watch.revokePermission(refusal);
      this.#watches.onWatcherReady(watch.source);
    }
  };

  #send(fields: Init<WatchResponse>, revision?: number): void {
    const { backend, responses } = this.#options;
    responses.send({ header: backend.header(revision), ...fields });
  }

  #formatReason({ code, message = describeRefusal(code, null) }: Refusal): string {
    if (code !== "unauthenticated" && code !== "permissionDenied") return `quorate: ${message}`;
    const [status, text] = toGrpcStatus({ code, message }, this.#options.context.caller);
    return `rpc error: code = ${CODE_NAMES[status]} desc = ${text}`;
  }
}
