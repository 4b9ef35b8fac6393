/* Issues one certificate and exits. */
import { parentPort, workerData } from "node:worker_threads";
import { issueNodeCertificate, parseClusterKey } from "@quorate/wire/pki";
import type { CertificateOrder } from "./issue-on-thread.ts";

const { clusterKey, options } = workerData as CertificateOrder;
// No top-level await: V8 aborts the process if such a thread is ended at the wrong moment, as
// `process.exit` may do (nodejs/node#62114).
issueNodeCertificate(parseClusterKey(clusterKey), options).then(
  (issued) => parentPort?.postMessage(issued),
  (error: unknown) =>
    process.nextTick(() => {
      throw error;
    }),
);
