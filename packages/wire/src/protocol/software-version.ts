/**
 * The release that this code belongs to; all packages share it. It stands here and not only in
 * `package.json`, so that a program which bundles the client library need not bring that file.
 */
export const SOFTWARE_VERSION = "0.2.0";
