/*
 * The protobuf messages of etcd's Cluster service. A field is `[number, type]`, followed by its
 * JSON name if that is not the key in snake case.
 */
import { type Decoded, messageOf } from "../message.ts";
import { ResponseHeader } from "./shared.ts";

export const Member = messageOf("Member", {
  id: [1, "memberId", "ID"],
  name: [2, "string"],
  peerUrls: [3, { repeated: "string" }, "peerURLs"],
  clientUrls: [4, { repeated: "string" }, "clientURLs"],
  isLearner: [5, "bool", "isLearner"],
});
export type Member = Decoded<typeof Member>;

export const MemberAddRequest = messageOf("MemberAddRequest", {
  peerUrls: [1, { repeated: "string" }, "peerURLs"],
  isLearner: [2, "bool", "isLearner"],
});
export type MemberAddRequest = Decoded<typeof MemberAddRequest>;

export const MemberAddResponse = messageOf("MemberAddResponse", {
  header: [1, ResponseHeader],
  member: [2, Member],
  members: [3, { repeated: Member }],
});
export type MemberAddResponse = Decoded<typeof MemberAddResponse>;

/** The request of MemberRemove and MemberPromote. */
export const MemberRef = messageOf("MemberRef", {
  id: [1, "memberId", "ID"],
});
export type MemberRef = Decoded<typeof MemberRef>;

export const MemberUpdateRequest = messageOf("MemberUpdateRequest", {
  id: [1, "memberId", "ID"],
  peerUrls: [2, { repeated: "string" }, "peerURLs"],
});
export type MemberUpdateRequest = Decoded<typeof MemberUpdateRequest>;

export const MemberListRequest = messageOf("MemberListRequest", {
  linearizable: [1, "bool"],
});
export type MemberListRequest = Decoded<typeof MemberListRequest>;

export const MembersResponse = messageOf("MembersResponse", {
  header: [1, ResponseHeader],
  members: [2, { repeated: Member }],
});
export type MembersResponse = Decoded<typeof MembersResponse>;
