/* Issues one certificate, or creates one cluster key, and exits. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import {
  createClusterKey,
  issueNodeCertificate,
  parseClusterKey,
  serializeClusterKey,
} from "@quorate/wire/pki";
import type { CertificateOrder } from "./issue-on-thread.ts";

/** Exported so that tests can reuse the thread. */
export function serve(port: MessagePort, order: CertificateOrder | string): void {
  const result: Promise<unknown> =
    typeof order === "string"
      ? createClusterKey(order).then(serializeClusterKey)
      : issueNodeCertificate(parseClusterKey(order.clusterKey), order.options);
  // No top-level await: V8 aborts the process if such a thread is ended at the wrong moment, as
  // `process.exit` may do (nodejs/node#62114).
  result.then(
    (issued) => {
      port.postMessage(issued);
      port.close();
    },
    (error: unknown) =>
      process.nextTick(() => {
        throw error;
      }),
  );
}

if (parentPort !== null) serve(parentPort, workerData as CertificateOrder | string);
