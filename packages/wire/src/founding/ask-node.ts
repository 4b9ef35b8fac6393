import { ConnectionError } from "../net/connection-error.ts";
import type { Dialer } from "../net/dialer.ts";
import type { NetworkStack } from "../net/network-stack.ts";
import type { ClientReply } from "../protocol/requests/index.ts";
import type { ErrorReply } from "../protocol/requests/error-reply.ts";
import type {
  FoundRequest,
  JoinRequest,
  ReadCopyRequest,
  RecoverRequest,
  UploadRequest,
} from "../protocol/requests/founding.ts";
import type { ReadAccessRequest } from "../protocol/requests/access.ts";
import type { StatusRequest } from "../protocol/requests/cluster.ts";
import { isClientReply } from "../protocol/codec/index.ts";
import type { Hello } from "../protocol/hello.ts";
import type { NodeStatus } from "../protocol/node-status.ts";
import type { ReplyTo } from "../protocol/requests/index.ts";
import { CLIENT_REQUESTS } from "../protocol/requests/index.ts";

/**
 * The requests that {@link askNode} can send. `FoundRequest` asks a node to bootstrap a new
 * cluster.
 */
type NodeRequest =
  | StatusRequest
  | ReadAccessRequest
  | FoundRequest
  | UploadRequest
  | JoinRequest
  | RecoverRequest
  | ReadCopyRequest;

/** The sender of a request, and how it connects. */
export interface NodeCaller {
  readonly dialer: Pick<Dialer, "dial">;
  readonly stack: Pick<NetworkStack, "after" | "nowMs">;
  /** The handshake message to send. It must identify the sender as a client, not a peer. */
  readonly hello: Hello;
  /** Applies separately to connecting and to waiting for the reply. */
  readonly timeoutMs: number;
}

export interface NodeReply<Reply> {
  /** The handshake message of the node that replied. */
  readonly hello: Hello;
  readonly reply: Reply | ErrorReply;
}

/**
 * Sends one request to one node, on a connection of its own. Unlike the client library, it neither
 * retries nor follows the leader, because cluster initialization must know exactly which node sent
 * each reply. Never rejects.
 */
export async function askNode<Q extends NodeRequest>(
  { dialer, stack, hello: localHello, timeoutMs }: NodeCaller,
  address: string,
  request: Q,
): Promise<NodeReply<ReplyTo<Q["type"]>> | ConnectionError> {
  const { replies: expectedReplyTypes } = CLIENT_REQUESTS[request.type];
  const connectionError = (
    kind: "closed" | "timeout" | "protocol",
    message: string,
  ): ConnectionError => new ConnectionError(kind, address, { message, accepted: true });
  const outcome = Promise.withResolvers<ClientReply | ConnectionError>();
  const dialing = dialer.dial({
    address,
    hello: localHello,
    connectTimeoutMs: timeoutMs,
    handlers: {
      onMessage: (message) => {
        const isReply =
          message.type === "ErrorReply" || Object.hasOwn(expectedReplyTypes, message.type);
        if (isReply && isClientReply(message)) outcome.resolve(message);
      },
      onBatchEnd: () => undefined,
      onClose: (error) =>
        outcome.resolve(error ?? connectionError("closed", "closed before the reply")),
    },
  });
  const connection = await dialing.connected.catch((error: unknown) => {
    if (error instanceof ConnectionError) return error;
    throw error;
  });
  if (connection instanceof ConnectionError) return connection;
  const hello = connection.remoteHello;
  const timer = stack.after(timeoutMs, () =>
    outcome.resolve(connectionError("timeout", `no reply within ${Math.round(timeoutMs)} ms`)),
  );
  connection.send(request);
  connection.flush();
  const reply = await outcome.promise;
  timer.cancel();
  connection.close();
  if (reply instanceof ConnectionError) return reply;
  // The cast is safe, because `onMessage` accepts only this request's reply types and `ErrorReply`.
  return { hello, reply: reply as unknown as ReplyTo<Q["type"]> };
}

/** A node that has reported its status. */
export interface SurveyedNode {
  readonly address: string;
  readonly hello: Hello;
  readonly status: NodeStatus;
}

/** Asks for a node's status. Never rejects. */
export async function surveyNode(
  caller: NodeCaller,
  address: string,
): Promise<SurveyedNode | ErrorReply | ConnectionError> {
  const answer = await askNode(caller, address, { type: "Status", requestId: 1 });
  if (answer instanceof ConnectionError) return answer;
  const { hello, reply } = answer;
  return reply.type === "ErrorReply" ? reply : { address, hello, status: reply.status };
}
