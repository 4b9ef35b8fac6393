/**
 * All that is used of Amazon's SDK. The build makes this one file of its own, so that none of it can
 * end up in the code that every command loads.
 */
export { fromIni } from "@aws-sdk/credential-provider-ini";
export { defaultProvider } from "@aws-sdk/credential-provider-node";
export { loadSharedConfigFiles } from "@smithy/core/config";
