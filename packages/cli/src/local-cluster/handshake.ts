import { setTimeout as sleep } from "node:timers/promises";

import type { ClusterId, Hello, NodeId } from "@quorate/wire";
import { PROTOCOL_VERSION, SOFTWARE_VERSION } from "@quorate/wire";
import { ConnectionError, dial } from "@quorate/wire/net";

/** The node to handshake with. Null ids match any cluster or node. */
export interface HandshakeTarget {
  readonly address: string;
  readonly clusterId: ClusterId | null;
  readonly nodeId: NodeId | null;
}

/** A paused process keeps its port and accepts connections, but never replies. */
const ATTEMPT_MS = 1_000;

/** Back off between attempts: a node that is loading a large state needs the CPU. */
const RETRY_MIN_MS = 15;
const RETRY_MAX_MS = 150;
const RETRY_GROWTH = 1.05;

function helloTo(target: HandshakeTarget): Hello {
  return {
    type: "Hello",
    protocolVersion: PROTOCOL_VERSION,
    clusterId: target.clusterId,
    from: "quorate",
    to: target.nodeId,
    role: "client",
    incarnation: null,
    bootId: `cli-${process.pid}`,
    advertiseAddress: null,
    softwareVersion: SOFTWARE_VERSION,
    capabilities: [],
    bootNumber: null,
    configurationIndex: null,
  };
}

/**
 * Connects, exchanges hellos and disconnects, to identify the listener.
 *
 * @throws ConnectionError if nothing listens, another node replies, or the handshake times out.
 */
export async function handshake(target: HandshakeTarget, timeoutMs: number): Promise<Hello> {
  const connection = await dial({
    address: target.address,
    hello: helloTo(target),
    connectTimeoutMs: timeoutMs,
    handlers: {
      onMessage: () => undefined,
      onBatchEnd: () => undefined,
      onClose: () => undefined,
    },
  }).connected;
  const hello = connection.remoteHello;
  connection.close();
  return hello;
}

/**
 * Retries the handshake with a process that was just started. Calls `shouldContinue` after each
 * failed attempt, and returns null if that returns false.
 *
 * @throws ConnectionError if the listener rejects the handshake.
 */
export async function handshakeUntilReady(
  target: HandshakeTarget,
  shouldContinue: () => boolean,
  signal: AbortSignal,
): Promise<Hello | null> {
  let pauseMs = RETRY_MIN_MS;
  for (;;) {
    signal.throwIfAborted();
    try {
      return await handshake(target, ATTEMPT_MS);
    } catch (error) {
      const isRetryable = error instanceof ConnectionError && error.kind !== "helloRefused";
      if (!isRetryable) throw error;
    }
    if (!shouldContinue()) return null;
    // There is no notification when a port starts listening, so poll.
    await sleep(pauseMs);
    pauseMs = Math.min(RETRY_MAX_MS, pauseMs * RETRY_GROWTH);
  }
}
