import { setTimeout as sleep } from "node:timers/promises";

import { clientHello, type ClusterId, type Hello, type NodeId } from "@quorate/wire";
import { dialerFor } from "@quorate/client/credentials";
import { ConnectionError } from "@quorate/wire/net";

/** The node to handshake with. Null ids match any cluster or node. */
export interface HandshakeTarget {
  readonly address: string;
  readonly clusterId: ClusterId | null;
  readonly nodeId: NodeId | null;
  /** The key of a secure cluster. Null or absent: plaintext. */
  readonly keyPath?: string | null;
}

/**
 * The timeout of one handshake. It is needed because a paused process accepts connections, but
 * never replies.
 */
const ATTEMPT_TIMEOUT_MS = 1_000;

/** Back off between attempts: a node that is loading a large state needs the CPU. */
const RETRY_MIN_MS = 15;
const RETRY_MAX_MS = 150;
const RETRY_GROWTH = 1.05;

/**
 * Finds out which node listens at an address: connects, exchanges `Hello` messages and disconnects.
 * @throws ConnectionError if nothing listens, another node replies, or the handshake times out.
 */
export async function handshake(target: HandshakeTarget, timeoutMs: number): Promise<Hello> {
  const { address, clusterId, nodeId, keyPath } = target;
  const hello = { ...clientHello("quorate", `cli-${process.pid}`), clusterId, to: nodeId };
  return await dialerFor({ credentials: keyPath ?? false }).handshake(address, hello, timeoutMs);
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
      return await handshake(target, ATTEMPT_TIMEOUT_MS);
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
