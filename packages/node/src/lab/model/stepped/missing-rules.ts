/*
 * Raft cores that each deliberately omit one safeguard, so that the teaching scenarios can show why
 * it is needed. No daemon loads them.
 */
import type { NodeId, RaftMessage } from "@quorate/wire";
import {
  type ConfigurationCodec,
  type Output,
  quorumValue,
  RaftCore,
} from "../../../raft/index.ts";

/** Commits any entry that a majority has, regardless of its term (violates Raft §5.4.2). */
export class WithoutCommitRule extends RaftCore {
  override receive(from: NodeId, message: RaftMessage): void {
    super.receive(from, message);
    commitByCounting(this);
  }
}

/**
 * Advances a leader's commit index to the highest index that a majority has, without checking that
 * entry's term. It exports the core's state with `image()`, changes the commit index among the
 * simple fields (`plain`), and loads the state back.
 */
export function commitByCounting(core: RaftCore): void {
  const { role, configuration, peers, durableIndex } = core.view();
  if (role !== "leader") return;
  const commitIndex = quorumValue(
    configuration,
    (id) => peers.find((peer) => peer.id === id)?.matchIndex ?? durableIndex,
  );
  const image = core.image();
  if (commitIndex > core.commitIndex) {
    core.load({ ...image, plain: { ...image.plain, commitIndex } });
  }
}

/** Switches from the old configuration to the new one in a single entry (violates Raft §6). */
export class WithoutJointConsensus extends RaftCore {
  constructor(...[config, recovered, random, codec]: ConstructorParameters<typeof RaftCore>) {
    super(config, recovered, random, withoutJoint(codec));
  }
}

export function withoutJoint(codec: ConfigurationCodec): ConfigurationCodec {
  return { ...codec, encode: (members) => codec.encode({ ...members, votersOutgoing: [] }) };
}

/** Increments its term at each election timeout, without a pre-vote (violates Diss. §9.6). */
export class WithoutPreVote extends RaftCore {
  override tick(): void {
    super.tick();
    const { currentTerm: term } = this;
    for (const voter of this.configuration.voters) {
      if (this.role !== "preCandidate") return;
      this.receive(voter, { type: "PreVoteReply", term, preVoteTerm: term + 1, voteGranted: true });
    }
  }

  override takeOutput(): Output {
    const output = super.takeOutput();
    return {
      ...output,
      messages: output.messages.filter(({ message }) => message.type !== "PreVote"),
    };
  }
}
