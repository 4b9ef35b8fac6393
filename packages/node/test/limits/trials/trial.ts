import assert from "node:assert/strict";
import type { LeaseId, LIMITS, Operation, Transaction } from "@quorate/wire";
import type { QuorateServer } from "../../../src/server/server.ts";
import type { RawClient } from "../../server/raw-client.ts";
import type { ApiClient } from "../api-client.ts";
import { HOUR_MS, type Request, TIMEOUT_MS } from "../limits-node.ts";
import { inBatches, times } from "../operations.ts";

export type LimitName = keyof typeof LIMITS;

/** A request, or a function that sends one and resolves to its outcome. */
export type Attempt = Request | (() => Promise<string>);

/**
 * Prepares the node, and returns an attempt in which the limited quantity is `amount`. It is called
 * for one API after another, each time from within the limit to beyond it, with the same client.
 */
export type Trial = (
  amount: number,
  node: TrialNode,
  client: ApiClient,
) => Attempt | Promise<Attempt>;

/** The trials of a group run in order, on one node. */
export type Trials = { readonly [Name in LimitName]?: Trial };

export const txn = (transaction: Transaction): Request => ({
  type: "Txn",
  session: null,
  transaction,
});

/** Prepares a node for an attempt, through the native protocol. */
export class TrialNode {
  readonly server: QuorateServer;
  readonly raw: RawClient;
  #lastNumber = 0;

  constructor(server: QuorateServer, raw: RawClient) {
    this.server = server;
    this.raw = raw;
  }

  /** A number that no earlier call returned. */
  unique(): number {
    this.#lastNumber += 1;
    return this.#lastNumber;
  }

  /** Sends the requests a few hundred at a time, and expects none to fail. */
  async askAll(requests: readonly Request[]): Promise<void> {
    const { raw } = this;
    raw.replies.length = 0;
    for (let from = 0; from < requests.length; from += 500) {
      const count = requests.slice(from, from + 500).map((request) => raw.send(request)).length;
      await raw.until(() => (raw.replies.length >= count ? true : undefined), TIMEOUT_MS);
      assert.equal(
        raw.replies.splice(0).find(({ type }) => type === "ErrorReply"),
        undefined,
      );
    }
  }

  async load(count: number, make: (at: number) => Operation): Promise<void> {
    for (const batch of inBatches(times(count, make))) await this.askAll([txn(batch)]);
  }

  grant(ttlMs = HOUR_MS): Request & { readonly leaseId: LeaseId } {
    return { type: "LeaseGrant", session: null, leaseId: this.unique().toString(16), ttlMs };
  }

  /** Differs after any change of keys, leases, users or roles. */
  async fingerprint(): Promise<unknown[]> {
    const access = await this.raw.ask({ type: "ReadAccess" }, TIMEOUT_MS);
    this.raw.replies.length = 0;
    assert.ok(access.type === "AccessReply");
    const { revision, leases } = this.server.status();
    return [revision, leases, access.accessRevision];
  }
}
