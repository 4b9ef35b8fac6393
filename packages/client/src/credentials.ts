/** The credential functions that the CLI needs and that are not part of the public library. */
export { dialerFor } from "./security/client-dialer.ts";
export { isFileContents } from "./security/credentials-source.ts";
export { denialCode } from "./security/denial.ts";
export { parsePemCertificates, isClusterKey } from "./security/pem-credentials.ts";
