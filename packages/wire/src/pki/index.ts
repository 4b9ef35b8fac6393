/**
 * Creates and rotates cluster keys, and issues certificates (docs/guides/certificates.md).
 * The first call that signs something loads an X.509 library, which adds a polyfill to the global
 * `Reflect`. To keep that polyfill out of users' programs, a node uses this module in a worker
 * thread, and the client library never imports it.
 */
export {
  type Authority,
  type ClusterKey,
  ClusterKeyError,
  parseClusterKey,
} from "../net/tls/cluster-key.ts";
export {
  createClusterKey,
  retireClusterKey,
  rotateClusterKey,
  serializeClusterKey,
} from "./key-lifecycle.ts";
export {
  type IssuedCertificate,
  issueNodeCertificate,
  issueUserCertificate,
  type NodeCertificateOptions,
} from "./issue.ts";
export { writeSecretFile } from "./secret-file.ts";
export type { Validity } from "./validity.ts";
