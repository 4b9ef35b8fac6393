import type {
  ClientRequest,
  ErrorReply,
  Hello,
  HelloRefused,
  Identity,
  NodeStatus,
  ReadCopyRequest,
  RecoverRequest,
  RequestId,
  SubscribeRequest,
} from "@quorate/wire";
import { CONNECTION_REQUEST_ID, isClientRequest } from "@quorate/wire";
import type { Connection, ConnectionHandlers } from "@quorate/wire/net";
import type { NativeClients } from "../api/native/native-clients.ts";
import { LOGIN_DEADLINE_MS } from "../api/native/request-gate.ts";
import { RequestAdmission } from "../api/native/request-admission.ts";
import type { Owner } from "../budget/shares.ts";
import { helloOfNodeWithoutData } from "../membership/node-hello.ts";
import type { Clock } from "../ports/clock.ts";
import type { SealedNode } from "../recovery/sealed-node.ts";
import { EventRing } from "../reports/event-ring.ts";
import type { Meter } from "../reports/meter.ts";
import type { NodeIdentity } from "../reports/node-status.ts";
import { Subscription } from "../reports/subscription.ts";
import type { PortSecurity } from "../security/port-security.ts";
import { sourceKey } from "../service/access/source-key.ts";
import { BLANK_STATUS } from "./blank-status.ts";
import type { WaitingNode } from "./waiting-node.ts";

const SUBSCRIPTIONS_MAX = 16;
const UNREAD_MAX_BYTES = 64 * 1024;

type Refusal = Pick<ErrorReply, "code" | "message">;

export interface WaitingPortOptions {
  readonly node: WaitingNode;
  readonly identity: Omit<NodeIdentity, "nodeId" | "incarnation">;
  readonly clock: Clock;
  readonly clients: NativeClients;
  /**
   * Present if `quorate recover` has sealed this node: the node has stopped running Raft, and keeps
   * its old data for the recovery.
   */
  readonly sealedNode?: SealedNode | undefined;
  readonly meter?: Meter | undefined;
  readonly security: Pick<PortSecurity, "isAuthEnabled" | "status">;
}

/**
 * Serves the port of a node that is waiting to bootstrap or join a cluster, usually because the
 * node has no data yet. Only status requests and the requests of two commands are answered:
 * - `quorate init` sends the bootstrap request, whose type is named `Found`, and transfers a backup
 * with `Upload`.
 * - `quorate recover` sends its steps as `Recover` requests, and downloads the node's old data with
 * `ReadCopy`.
 */
export class WaitingPort {
  readonly #options: WaitingPortOptions;
  readonly #startedMs: number;

  constructor(options: WaitingPortOptions) {
    this.#options = options;
    this.#startedMs = options.clock.nowMs();
  }

  replyToHello(hello: Hello): Hello | HelloRefused {
    const { node, identity } = this.#options;
    const { name } = node.status;
    if (hello.clusterId !== null && hello.clusterId !== identity.clusterId) {
      const message = `${name} belongs to cluster ${identity.clusterId}, not ${hello.clusterId}`;
      const remedy = `use an address of the other cluster, or the cluster id ${identity.clusterId}`;
      return { type: "HelloRefused", code: "wrongCluster", message, remedy };
    }
    if (hello.role === "client") return helloOfNodeWithoutData(this.#identity());
    if (hello.advertiseAddress !== null) node.notePeerAddress(hello.advertiseAddress);
    return {
      type: "HelloRefused",
      // The node does not really have too many connections. The code is chosen so that peers redial
      // soon, whichever Quorate release they run. After any other code, they may pause for seconds.
      code: "tooManyConnections",
      message: `the node ${name} at this address has no data yet`,
      remedy: "it joins by itself; quorate status shows what it is waiting for",
    };
  }

  /**
   * The node divides its memory budget among its clients. This method returns the client to charge
   * for a connection. The kind `stranger` means an unauthenticated client. Even a client with a
   * user's certificate counts as unauthenticated, because this node has no user records to check
   * the certificate against.
   */
  ownerOf(address: string, identity: Identity | null): Owner {
    const name = `host ${sourceKey(address)}`;
    if (!this.#options.security.isAuthEnabled) return { kind: "user", name };
    if (identity?.kind === "admin") return { kind: "privileged", name: "the admin" };
    if (identity?.kind === "node") return { kind: "privileged", name: `node ${identity.name}` };
    return { kind: "stranger", name };
  }

  accept(connection: Connection): ConnectionHandlers {
    const { clients, clock } = this.#options;
    const subscriptions = new Map<RequestId, Subscription>();
    const owner = this.ownerOf(connection.remoteAddress, connection.remoteIdentity);
    const loginTimer =
      owner.kind === "stranger" ? clock.after(LOGIN_DEADLINE_MS, () => connection.close()) : null;
    const memory = clients.add(connection, owner);
    const admission = new RequestAdmission({
      clock,
      connection,
      memory,
      readScheduler: clients.readScheduler,
      // Backpressure: each request produces its reply immediately, so stop reading requests while
      // too many reply bytes are waiting to be sent.
      isReadingBlocked: () => connection.queuedBytes > UNREAD_MAX_BYTES,
      checkLargeFrame: () => this.#checkAccess(connection, { type: "Upload" }),
      refuse: (requestId, refusal) => {
        const { code, message = code } = refusal;
        connection.send(errorReply(requestId ?? CONNECTION_REQUEST_ID, { code, message }));
      },
    });
    return {
      admission,
      onMessage: (message) => {
        if (!isClientRequest(message)) {
          connection.close();
          return;
        }
        const refusal =
          this.#checkAccess(connection, message) ?? this.#serve(connection, message, subscriptions);
        this.#options.meter?.onRequest(message.type, refusal?.code ?? "ok", null);
        if (refusal !== null) connection.send(errorReply(message.requestId, refusal));
      },
      onBatchEnd: () => {
        connection.flush();
        admission.endBatch();
        admission.pauseOrResume();
      },
      onDrain: () => {
        memory.recountBuffers();
        admission.pauseOrResume();
      },
      onClose: () => {
        loginTimer?.cancel();
        admission.close();
        for (const subscription of subscriptions.values()) subscription.end();
      },
    };
  }

  /**
   * This node has no user records yet, so it accepts only the certificates of the admin and of
   * other nodes.
   */
  #checkAccess(
    { remoteIdentity }: Connection,
    { type }: Pick<ClientRequest, "type">,
  ): Refusal | null {
    const { node, security } = this.#options;
    const kind = remoteIdentity?.kind;
    if (!security.isAuthEnabled || kind === "admin") return null;
    if (type === "Cancel" || type === "EnableForwarding") return null;
    if (type === "Status" && kind === "node") return null;
    if (type === "Found" || type === "Upload") {
      const code = kind === undefined ? "unauthenticated" : "permissionDenied";
      return { code, message: "only the admin, who holds the cluster key, may run quorate init" };
    }
    if (type === "Recover" || type === "ReadCopy") {
      const code = kind === undefined ? "unauthenticated" : "permissionDenied";
      return {
        code,
        message: "only the admin, who holds the cluster key, may run quorate recover",
      };
    }
    if (this.#options.sealedNode !== undefined) {
      return {
        code: "noLeader",
        message: `${node.status.name} has stopped serving for a recovery`,
      };
    }
    const message = `${node.status.name} has no data yet: it is waiting for the admin to run quorate init, or to join its cluster`;
    return { code: "noLeader", message };
  }

  #serve(
    connection: Connection,
    request: ClientRequest,
    subscriptions: Map<RequestId, Subscription>,
  ): Refusal | null {
    if (isRecoveryRequest(request)) return this.#serveRecoveryRequest(connection, request);
    const { node } = this.#options;
    const { name, text } = node.status;
    const { requestId } = request;
    if (request.type === "Status" && (request.member ?? node.id) === node.id) {
      connection.send({ type: "StatusReply", requestId, status: this.#status() });
    } else if (request.type === "Found") {
      const refusal = node.handleInitRequest(request);
      if (refusal !== null) return { code: "conflict", message: `${name} ${refusal}` };
      connection.send({ type: "FoundReply", requestId });
    } else if (request.type === "Upload") {
      const progress = node.acceptBackupChunk(request);
      if ("code" in progress) return progress;
      connection.send({ type: "UploadReply", requestId, ...progress });
    } else if (request.type === "Subscribe" && subscriptions.size < SUBSCRIPTIONS_MAX) {
      subscriptions.get(requestId)?.end();
      subscriptions.set(requestId, this.#subscribe(connection, request));
    } else if (request.type === "Cancel") {
      subscriptions.get(requestId)?.end();
      subscriptions.delete(requestId);
    } else if (request.type !== "EnableForwarding") {
      // Reply with `noLeader`, because that makes every client retry on other nodes.
      return { code: "noLeader", message: `${name} ${text}` };
    }
    return null;
  }

  #serveRecoveryRequest(
    connection: Connection,
    request: RecoverRequest | ReadCopyRequest,
  ): Refusal | null {
    const { node, sealedNode } = this.#options;
    const { requestId } = request;
    if (sealedNode === undefined) {
      if (request.type === "ReadCopy") {
        return { code: "conflict", message: `${node.id} has no data` };
      }
      connection.send({ type: "RecoverReply", requestId, state: null });
      return null;
    }
    sealedNode.serve(request, node, (reply) => {
      connection.send("type" in reply ? reply : errorReply(requestId, reply));
      connection.flush();
    });
    return null;
  }

  #subscribe(connection: Connection, request: SubscribeRequest): Subscription {
    const { identity, clock } = this.#options;
    const subscription: Subscription = new Subscription({
      request,
      bootId: identity.bootId,
      clock,
      events: new EventRing(1),
      status: () => this.#status(),
      sink: {
        send: (message) => {
          connection.send(message);
          connection.flush();
          // A waiting node does not announce changes to its status. Poll instead, each time the
          // subscription sends its periodic `StreamTick` message.
          if (message.type === "StreamTick") subscription.onStateChanged();
        },
        get queuedBytes() {
          return connection.queuedBytes;
        },
      },
    });
    subscription.start();
    return subscription;
  }

  #identity(): NodeIdentity {
    const { node, identity } = this.#options;
    return { ...identity, nodeId: node.id, incarnation: node.incarnation };
  }

  #status(): NodeStatus {
    const { node, clock, security } = this.#options;
    const uptimeMs = Math.round(clock.nowMs() - this.#startedMs);
    const currentFields = { uptimeMs, security: security.status(), waiting: node.status };
    return { ...BLANK_STATUS, ...this.#identity(), ...currentFields };
  }
}

function errorReply(requestId: RequestId, { code, message }: Refusal): ErrorReply {
  const fixedFields = { outcome: "notApplied", leaderId: null, leaderAddress: null } as const;
  return { type: "ErrorReply", requestId, code, message, ...fixedFields };
}

function isRecoveryRequest(request: ClientRequest): request is RecoverRequest | ReadCopyRequest {
  return request.type === "Recover" || request.type === "ReadCopy";
}
