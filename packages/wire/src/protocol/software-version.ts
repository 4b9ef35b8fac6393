/**
 * The version of this release, shared by all packages. It is repeated from `package.json` so that a
 * program can bundle the client library without that file.
 */
export const SOFTWARE_VERSION = "0.8.0";
