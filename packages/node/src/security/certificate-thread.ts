/* Issues one certificate, or creates one cluster key, and exits. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import {
  createClusterKey,
  issueNodeCertificate,
  parseClusterKey,
  serializeClusterKey,
} from "@quorate/wire/pki";
import type { CertificateRequest } from "./issue-on-thread.ts";

/** Exported so that tests can reuse the thread. */
export function serve(port: MessagePort, request: CertificateRequest | string): void {
  const result: Promise<unknown> =
    typeof request === "string"
      ? createClusterKey(request).then(serializeClusterKey)
      : issueNodeCertificate(parseClusterKey(request.clusterKey), request.options);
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

if (parentPort !== null) serve(parentPort, workerData as CertificateRequest | string);
