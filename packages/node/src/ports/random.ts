/**
 * The random source is defined in the core's folder, because the core may not import from outside
 * it.
 */
export type { Random } from "../raft/index.ts";
