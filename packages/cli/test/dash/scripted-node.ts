import type { TestContext } from "node:test";
import type { ClientReply, NodeEvent, NodeId, NodeStatus, StreamMessage } from "@quorate/wire";
import { PROTOCOL_VERSION } from "@quorate/wire";
import { type Connection, listen, type Listener } from "@quorate/wire/net";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { eventOf, statusOf } from "./synthetic.ts";

type WithoutId<Message> = Message extends StreamMessage ? Omit<Message, "requestId"> : never;

/** A stream message without its request ID. */
export type StreamPayload = WithoutId<StreamMessage>;

/** A node that speaks the protocol over real sockets and says what a test tells it to. */
export class ScriptedNode {
  readonly id: NodeId;
  readonly subscriptions: { resume: { bootId: string; sequence: number } | null }[] = [];
  /** The past events that it sends in reply to a Subscribe. */
  past: readonly NodeEvent[] = [eventOf(1, "started")];
  readonly puts: { key: string; value: string }[] = [];
  status: NodeStatus;
  /** As if stopped by SIGSTOP: its connections stay, and nothing comes. */
  isMute = false;
  #listener: Listener | null = null;
  #port = 0;
  #peers: readonly ScriptedNode[] = [];
  readonly #streams: Map<Connection, number> = new Map();
  readonly #ticks: NodeJS.Timeout;

  private constructor(id: NodeId) {
    this.id = id;
    this.status = statusOf(id, [id]);
    this.#ticks = setInterval(() => this.tell({ type: "StreamTick", monotonicMs: 1 }), 500);
  }

  /** Nodes that know of each other; `n2` leads. They end with the test. */
  static async cluster(test: TestContext, ids: readonly NodeId[]): Promise<ScriptedNode[]> {
    const nodes = ids.map((id) => new ScriptedNode(id));
    test.after(async () => {
      for (const node of nodes) {
        clearInterval(node.#ticks);
      }
      await Promise.all(nodes.map((node) => node.close()));
    });
    await Promise.all(nodes.map((node) => node.open()));
    const members = nodes.map(({ id, address }) => ({
      id,
      address,
      voter: true,
      role: "voter" as const,
    }));
    for (const node of nodes) {
      node.#peers = nodes;
      node.status = { ...statusOf(node.id, ids), address: node.address, members };
    }
    return nodes;
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  async open(): Promise<void> {
    this.#listener = await listen({
      host: "127.0.0.1",
      port: this.#port,
      connectionsMax: 16,
      helloTimeoutMs: GENEROUS_MS,
      accept: () => ({
        type: "Hello",
        protocolVersion: PROTOCOL_VERSION,
        clusterId: this.status.clusterId,
        from: this.id,
        to: null,
        role: "peer",
        incarnation: this.status.incarnation,
        bootId: this.status.bootId,
        advertiseAddress: this.address,
        softwareVersion: this.status.softwareVersion,
        capabilities: [],
        bootNumber: null,
        configurationIndex: null,
      }),
      onConnection: (connection) => ({
        onMessage: (message) => {
          if (message.type === "Subscribe") {
            this.subscriptions.push({ resume: message.resume });
            this.#streams.set(connection, message.requestId);
            this.tell({ type: "StreamState", status: this.status });
            if (message.resume === null && message.eventBacklogMax > 0) {
              this.tell({ type: "StreamEvents", events: this.past });
            }
          } else if (message.type === "Status") {
            connection.send(this.#statusOf(message.requestId, message.member ?? this.id));
          } else if (message.type === "OpenSession") {
            const { requestId } = message;
            connection.send({ type: "SessionReply", requestId, sessionId: 1, ttlMs: 60_000 });
          } else if (message.type === "Put") {
            connection.send(this.#put(message));
          }
        },
        onBatchEnd: () => undefined,
        onClose: () => this.#streams.delete(connection),
      }),
    });
    this.#port = this.#listener.port;
  }

  /** Sends on every stream that is open. */
  tell(told: StreamPayload): void {
    if (this.isMute) return;
    for (const [connection, requestId] of this.#streams) {
      connection.send({ ...told, requestId } as StreamMessage);
    }
  }

  /** Changes its status and sends the delta. */
  change(changed: Partial<NodeStatus>): void {
    this.status = { ...this.status, ...changed };
    this.tell({ type: "StreamDelta", changed });
  }

  /** As when the process is killed: connections close, and new ones are refused. */
  async close(): Promise<void> {
    const listener = this.#listener;
    this.#listener = null;
    await listener?.close();
  }

  /** Like a real node, it fetches another member's status, unless that one is down or frozen. */
  #statusOf(requestId: number, member: NodeId): ClientReply {
    const node = member === this.id ? this : this.#peers.find(({ id }) => id === member);
    if (node === this || (node !== undefined && node.#listener !== null && !node.isMute)) {
      return { type: "StatusReply", requestId, status: node.status };
    }
    const refusal = { code: "invalid", outcome: "notApplied", message: "unreachable" } as const;
    return { type: "ErrorReply", requestId, ...refusal, leaderId: null, leaderAddress: null };
  }

  #put(request: { requestId: number; key: Uint8Array; value: Uint8Array }): ClientReply {
    const text = new TextDecoder();
    this.puts.push({ key: text.decode(request.key), value: text.decode(request.value) });
    const { requestId } = request;
    return { type: "PutReply", requestId, index: 1048, term: 7, revision: 1041, created: true };
  }
}
