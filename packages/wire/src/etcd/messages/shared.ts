/* The messages that several services share. */
import { type Decoded, messageOf } from "../message.ts";

export const ResponseHeader = messageOf("ResponseHeader", {
  clusterId: [1, "memberId"],
  memberId: [2, "memberId"],
  revision: [3, "int64"],
  raftTerm: [4, "int64"],
});
export type ResponseHeader = Decoded<typeof ResponseHeader>;

export const KeyValue = messageOf("KeyValue", {
  key: [1, "bytes"],
  createRevision: [2, "int64"],
  modRevision: [3, "int64"],
  version: [4, "int64"],
  value: [5, "bytes"],
  lease: [6, "leaseId"],
});
export type KeyValue = Decoded<typeof KeyValue>;

export const Empty = messageOf("Empty", {});
export type Empty = Decoded<typeof Empty>;

export const HeaderResponse = messageOf("HeaderResponse", {
  header: [1, ResponseHeader],
});
export type HeaderResponse = Decoded<typeof HeaderResponse>;
