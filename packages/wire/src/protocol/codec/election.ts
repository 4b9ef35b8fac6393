/* Elections (Raft §5.2, Diss. §9.6, §3.10). The fields follow the type code in this order. */
import type {
  PreVote,
  PreVoteReply,
  RequestVote,
  RequestVoteReply,
  TimeoutNow,
} from "../raft-messages.ts";
import { asBoolean, asIdentifier, asInteger } from "./checks.ts";
import type { Codec } from "./codec.ts";
import { plainCodec } from "./plain-codec.ts";

export const requestVoteCodec: Codec<RequestVote> = plainCodec("RequestVote", 0x10, {
  term: asInteger,
  candidateId: asIdentifier,
  lastLogIndex: asInteger,
  lastLogTerm: asInteger,
  leadershipTransfer: asBoolean,
});

export const requestVoteReplyCodec: Codec<RequestVoteReply> = plainCodec("RequestVoteReply", 0x11, {
  term: asInteger,
  voteGranted: asBoolean,
});

export const preVoteCodec: Codec<PreVote> = plainCodec("PreVote", 0x12, {
  term: asInteger,
  candidateId: asIdentifier,
  lastLogIndex: asInteger,
  lastLogTerm: asInteger,
});

export const preVoteReplyCodec: Codec<PreVoteReply> = plainCodec("PreVoteReply", 0x13, {
  term: asInteger,
  preVoteTerm: asInteger,
  voteGranted: asBoolean,
});

export const timeoutNowCodec: Codec<TimeoutNow> = plainCodec("TimeoutNow", 0x16, {
  term: asInteger,
  leaderId: asIdentifier,
});
