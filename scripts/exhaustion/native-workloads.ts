import type { ClientRequest, WireMessage } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { ConnectionError, dial } from "@quorate/wire/net";
import { RequestGenerator } from "../../packages/sim/src/requests/request-generator.ts";
import { clientHello } from "../../packages/node/test/server/raw-client.ts";
import { CLUSTER_ID, DATA, type Workload, LARGE_KEY, type WorkloadContext } from "./greedy-plan.ts";

const NO_BYTES = new Uint8Array(0);
const READ = { consistency: "linearizable", maxStalenessMs: null, minRevision: 0 } as const;
const SELECTION = {
  revision: 0,
  limit: 0,
  keysOnly: false,
  countOnly: false,
  sortTarget: "key",
  sortOrder: "none",
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
} as const;

export const NATIVE_WORKLOADS: Readonly<Record<string, Workload>> = {
  "native-lists": async (context) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const list = { type: "Range", requestId: 1, ...READ, ...SELECTION, ...DATA } as const;
    const connection = await connect(context, (reply) => {
      if (reply.type === "RangeReply" && reply.rest !== null) {
        connection.send({ ...list, ...reply.rest, wantsPacked: true });
        return;
      }
      context.count(reply.type === "RangeReply" ? "native lists" : "native lists refused");
      resolve();
    });
    connection.send(list);
    await promise;
  },

  "native-unread": async (context) => {
    const large = { key: Buffer.from("data/large/0"), rangeEnd: Buffer.from("data/large/13") };
    const success = [{ kind: "range", ...SELECTION, ...large } as const];
    const transaction = { compare: [], success, failure: [] };
    for (let at = 0; at < 10; at++) {
      const connection = await connect(context);
      connection.pauseReading();
      for (let requestId = 1; requestId <= 100; requestId++) {
        connection.send(
          at % 2 === 0
            ? { type: "Get", requestId, key: LARGE_KEY, ...READ }
            : { type: "Txn", requestId, session: null, transaction },
        );
      }
    }
  },

  "native-watches": async (context) => {
    const connection = await connect(context);
    const generator = createGenerator(context);
    for (let requestId = 1; requestId <= 10_000; requestId++) {
      const range = { key: Buffer.from(`key-idle-${requestId}`), rangeEnd: NO_BYTES };
      connection.send({ ...generator.oneOf(["Watch"]), ...range, startRevision: 0, requestId });
    }
  },

  /** The puts' condition fails, so they go through the log but leave the store unchanged. */
  "native-large-writes": async (context) => {
    const connection = await connect(context);
    const put = {
      type: "Put",
      key: Buffer.from("key-large"),
      ifRevision: 1,
      session: null,
    } as const;
    const value = new Uint8Array(1_000_000);
    for (let requestId = 1; requestId <= 6; requestId++) {
      connection.send({ ...put, value, requestId });
    }
  },

  "native-generated": async (context) => {
    const generator = createGenerator(context);
    const connection = await connect(context, (reply) => {
      if ("requestId" in reply && reply.type !== "Cancel") {
        context.count("native generated replies");
      }
    });
    for (let at = 0; at < 200; at++) connection.send(generator.next() satisfies ClientRequest);
  },
};

/** Values are small, or these requests would fill what the proof has left of the quota. */
export function createGenerator({ random, revision }: WorkloadContext): RequestGenerator {
  const store = { revision, compactRevision: revision, recordOf: () => null };
  return new RequestGenerator(random, { store, keyCount: 8, limits: { valueBytes: 1024 } });
}

async function connect(
  { node, tls, signal }: WorkloadContext,
  onMessage: (message: WireMessage) => void = () => undefined,
): Promise<Connection> {
  const connection = await dial({
    address: node.native,
    hello: clientHello(),
    security: { clusterId: CLUSTER_ID, material: () => tls },
    connectTimeoutMs: 10_000,
    handlers: { onMessage, onBatchEnd: () => undefined, onClose: () => undefined },
  }).connected;
  if (signal.aborted) connection.close();
  signal.addEventListener("abort", () =>
    connection.destroy(
      new ConnectionError("closed", node.native, { message: "the round is over" }),
    ),
  );
  connection.send({ type: "EnableForwarding", requestId: 1 });
  return connection;
}
