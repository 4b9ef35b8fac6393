import { Worker } from "node:worker_threads";
import type { IssuedCertificate, NodeCertificateOptions } from "@quorate/wire/pki";

export interface CertificateRequest {
  /** The contents of the cluster key file. */
  readonly clusterKey: string;
  readonly options: NodeCertificateOptions;
}

/**
 * Issues a node's certificate on a short-lived thread. Loading the X.509 library would block the
 * event loop for longer than a heartbeat, and change the globals of a program that embeds the node.
 */
export function issueOnThread(request: CertificateRequest): Promise<IssuedCertificate> {
  return runThread(request);
}

/** Creates a cluster key on a short-lived thread. Resolves with the contents of the key file. */
export function createKeyOnThread(clusterId: string): Promise<string> {
  return runThread(clusterId);
}

function runThread<Result>(request: CertificateRequest | string): Promise<Result> {
  // Start from a data: URL that imports the file. A worker inherits its process's options, and with
  // --input-type Node.js refuses a file as the entry point.
  const program = `import ${JSON.stringify(import.meta.resolve("#certificate-thread"))}`;
  const entryPoint = new URL(`data:text/javascript,${encodeURIComponent(program)}`);
  const worker = new Worker(entryPoint, { name: "certificate", workerData: request });
  return new Promise((resolve, reject) => {
    worker.once("message", resolve);
    worker.on("error", reject);
    worker.once("exit", (code) => reject(new Error(`the thread exited with code ${code}`)));
  });
}
