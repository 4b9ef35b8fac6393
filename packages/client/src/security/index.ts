/** What the command needs of the client's credentials beyond the public library. */
export { dialerFor } from "./client-dialer.ts";
export { isContents } from "./credentials-file.ts";
export { denialOf } from "./denial.ts";
export { certificatesIn, isClusterKey } from "./pem-credentials.ts";
