/**
 * Re-exports the interface of the random number source. Unlike the other ports, it is defined in
 * raft/, because the Raft core may not import from outside that folder.
 */
export type { Random } from "../raft/index.ts";
