/** What the command needs of the client's credentials beyond the public library. */
export { dialerFor } from "./security/client-dialer.ts";
export { isContents } from "./security/credentials-source.ts";
export { denialOf } from "./security/denial.ts";
export { certificatesIn, isClusterKey } from "./security/pem-credentials.ts";
