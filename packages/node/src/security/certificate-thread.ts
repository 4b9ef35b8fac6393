/* Issues one certificate and exits. */
import { parentPort, workerData } from "node:worker_threads";
import { issueNodeCertificate, parseClusterKey } from "@quorate/wire/pki";
import type { CertificateOrder } from "./issue-on-thread.ts";

const { clusterKey, options } = workerData as CertificateOrder;
parentPort?.postMessage(await issueNodeCertificate(parseClusterKey(clusterKey), options));
