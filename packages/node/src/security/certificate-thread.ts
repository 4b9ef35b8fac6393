/* Issues one certificate, or creates one cluster key, and exits. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import {
  createClusterKey,
  issueNodeCertificate,
  parseClusterKey,
  serializeClusterKey,
} from "@quorate/wire/pki";
import type { CertificateRequest } from "./issue-on-thread.ts";

/**
 * Handles one request, and posts the result to `port`. A string is the id of a cluster to create a
 * key for. Exported so that tests can serve several requests on one thread.
 */
export function serve(port: MessagePort, request: CertificateRequest | string): void {
  const result: Promise<unknown> =
    typeof request === "string"
      ? createClusterKey(request).then(serializeClusterKey)
      : issueNodeCertificate(parseClusterKey(request.clusterKey), request.options);
  // Avoid top-level await. V8 can abort the whole process if a worker that uses it is terminated at
  // the wrong moment, for example by `process.exit` (nodejs/node#62114).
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
