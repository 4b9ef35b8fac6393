import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { ClientReply, ClientRequest, LeaseId, Operation } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { eventually } from "@quorate/testkit/eventually";
import type { Application } from "../../src/ports/application.ts";
import { formatNumberOfLevel, NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { type QuorateServer, startServer } from "../../src/server/server.ts";
import { localConfigs } from "../server/local-servers.ts";
import { RawClient, type Unnumbered } from "../server/raw-client.ts";
import { inBatches, NO_BYTES, times } from "./operations.ts";

export type Request = Unnumbered<ClientRequest>;

/** Long enough for the busiest machine: no test is decided by it. */
export const TIMEOUT_MS = 120_000;
export const HOUR_MS = 3_600_000;

/** Replies with as many bytes as the first four of the command ask for. */
const ECHO_SIZE: Application = {
  apply: (command) => new Uint8Array(command.length < 4 ? 0 : Buffer.from(command).readUInt32BE()),
  save: () => NO_BYTES,
  load: () => undefined,
};

export function commandFor(resultBytes: number): Uint8Array {
  const command = Buffer.alloc(4);
  command.writeUInt32BE(resultBytes);
  return command;
}

/** A cluster of one node in this process, so that an exception in the node fails the test. */
export class LimitsNode {
  readonly server: QuorateServer;
  readonly address: string;
  readonly client: QuorateClient;
  readonly raw: RawClient;
  #lastLease = 0;

  private constructor(server: QuorateServer, raw: RawClient) {
    this.server = server;
    this.address = server.status().address;
    this.client = new QuorateClient({ endpoints: [this.address], timeoutMs: TIMEOUT_MS });
    this.raw = raw;
  }

  static async start(t: TestContext): Promise<LimitsNode> {
    const [config] = await localConfigs(t, 1);
    // A leader steps down if one write takes an election timeout, as a large one may on a busy machine.
    const server = await startServer(
      { ...config, allowFaults: true, electionTimeoutMs: 1500 },
      { application: ECHO_SIZE },
    );
    const node = new LimitsNode(server, await RawClient.connect(server.status().address));
    t.after(async () => {
      node.raw.close();
      await node.client.close();
      await server.stop();
    });
    await eventually("the newest level of the store", async () => {
      const entries = await node.client.inspect(node.address).log(10);
      const format = `format ${formatNumberOfLevel(NEWEST_LEVEL)}`;
      const upgrade = entries.find(({ text }) => text.includes(format));
      return upgrade !== undefined && upgrade.index <= server.status().lastApplied ? true : null;
    });
    return node;
  }

  /** Sends one raw frame. The reply is not kept: many are large. */
  async ask(request: Request): Promise<ClientReply> {
    const reply = await this.raw.ask(request, TIMEOUT_MS);
    this.raw.replies.length = 0;
    return reply;
  }

  /** Sends all requests without waiting in between, and expects none to fail. */
  async askAll(requests: readonly Request[], raw: RawClient = this.raw): Promise<void> {
    for (const request of requests) raw.send(request);
    await raw.until(() => (raw.replies.length >= requests.length ? true : undefined), TIMEOUT_MS);
    assert.equal(
      raw.replies.splice(0).find(({ type }) => type === "ErrorReply"),
      undefined,
    );
  }

  async load(operations: readonly Operation[], batchSize?: number): Promise<void> {
    const batches = inBatches(operations, batchSize);
    await this.askAll(batches.map((transaction) => ({ type: "Txn", session: null, transaction })));
  }

  /** A request for a lease with an id that no other has. */
  grant(ttlMs = HOUR_MS): Request & { readonly leaseId: LeaseId } {
    this.#lastLease += 1;
    return { type: "LeaseGrant", session: null, leaseId: this.#lastLease.toString(16), ttlMs };
  }

  async newLease(): Promise<LeaseId> {
    const grant = this.grant();
    await this.askAll([grant]);
    return grant.leaseId;
  }

  async addLeases(count: number): Promise<void> {
    for (let left = count; left > 0; left -= 5000) {
      await this.askAll(times(Math.min(left, 5000), () => this.grant()));
    }
  }
}
