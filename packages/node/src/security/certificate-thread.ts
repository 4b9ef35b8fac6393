/* Issues one certificate, or creates one cluster key, and exits. */
import { parentPort, workerData } from "node:worker_threads";
import {
  createClusterKey,
  issueNodeCertificate,
  parseClusterKey,
  serializeClusterKey,
} from "@quorate/wire/pki";
import type { CertificateOrder } from "./issue-on-thread.ts";

const order = workerData as CertificateOrder | string;
const result: Promise<unknown> =
  typeof order === "string"
    ? createClusterKey(order).then(serializeClusterKey)
    : issueNodeCertificate(parseClusterKey(order.clusterKey), order.options);
// No top-level await: V8 aborts the process if such a thread is ended at the wrong moment, as
// `process.exit` may do (nodejs/node#62114).
result.then(
  (issued) => parentPort?.postMessage(issued),
  (error: unknown) =>
    process.nextTick(() => {
      throw error;
    }),
);
