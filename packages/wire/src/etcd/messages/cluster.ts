/* The Cluster service. */
import { type HexId, Message } from "../message.ts";
import { ResponseHeader } from "./shared.ts";

export interface Member {
  readonly id: HexId;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}
export const Member: Message<Member> = new Message("Member", {
  id: [1, "memberId", "ID"],
  name: [2, "string"],
  peerUrls: [3, { repeated: "string" }, "peerURLs"],
  clientUrls: [4, { repeated: "string" }, "clientURLs"],
  isLearner: [5, "bool", "isLearner"],
});

export interface MemberAddRequest {
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}
export const MemberAddRequest: Message<MemberAddRequest> = new Message("MemberAddRequest", {
  peerUrls: [1, { repeated: "string" }, "peerURLs"],
  isLearner: [2, "bool", "isLearner"],
});

export interface MemberAddResponse {
  readonly header: ResponseHeader | null;
  readonly member: Member | null;
  readonly members: readonly Member[];
}
export const MemberAddResponse: Message<MemberAddResponse> = new Message("MemberAddResponse", {
  header: [1, ResponseHeader],
  member: [2, Member],
  members: [3, { repeated: Member }],
});

export interface MemberRef {
  readonly id: HexId;
}
export const MemberRef: Message<MemberRef> = new Message("MemberRef", {
  id: [1, "memberId", "ID"],
});

export interface MemberUpdateRequest {
  readonly id: HexId;
  readonly peerUrls: readonly string[];
}
export const MemberUpdateRequest: Message<MemberUpdateRequest> = new Message(
  "MemberUpdateRequest",
  {
    id: [1, "memberId", "ID"],
    peerUrls: [2, { repeated: "string" }, "peerURLs"],
  },
);

export interface MemberListRequest {
  readonly linearizable: boolean;
}
export const MemberListRequest: Message<MemberListRequest> = new Message("MemberListRequest", {
  linearizable: [1, "bool"],
});

export interface MembersResponse {
  readonly header: ResponseHeader | null;
  readonly members: readonly Member[];
}
export const MembersResponse: Message<MembersResponse> = new Message("MembersResponse", {
  header: [1, ResponseHeader],
  members: [2, { repeated: Member }],
});
