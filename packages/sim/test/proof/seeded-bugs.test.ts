import assert from "node:assert/strict";
import { test } from "node:test";
import type { Configuration, LogEntry, RaftMessage, RequestId } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { NodeParts } from "@quorate/sim";
import { SimSnapshotStore, SimStorage } from "@quorate/sim";
import { decodeCommand, encodeCommand } from "@quorate/node/internal/kv/commands/command-codec";
import type { KvResult } from "@quorate/node/internal/kv/commands/kv-result";
import { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import type { SnapshotWriter } from "@quorate/node/internal/ports/snapshot-store";
import type { StateRestorer } from "@quorate/node/internal/ports/state-machine";
import type { ConfigurationCodec, Output, PersistBatch } from "@quorate/node/internal/raft/index";
import { RaftCore } from "@quorate/node/internal/raft/index";
import type { SimulationPlan } from "../../src/campaign/simulation-plan.ts";
import { assertCaughtAs, assertInvariantIn, firstFailure } from "../first-failure.ts";

/** A correct core, except that `change` alters its outgoing messages. */
function coreWithMessages(
  change: (message: RaftMessage) => RaftMessage,
): NonNullable<NodeParts["createCore"]> {
  class ChangedCore extends RaftCore {
    override takeOutput(): Output {
      const output = super.takeOutput();
      return {
        ...output,
        messages: output.messages.map((sent) => ({ ...sent, message: change(sent.message) })),
        messagesAfterPersist: output.messagesAfterPersist.map((sent) => ({
          ...sent,
          message: change(sent.message),
        })),
      };
    }
  }
  return (...given) => new ChangedCore(...given);
}

test("seeded bug: a voter that grants every vote is caught (§5.2)", async () => {
  const createCore = coreWithMessages((message) =>
    message.type === "RequestVoteReply" ? { ...message, voteGranted: true } : message,
  );
  await assertCaughtAs({ createCore }, "Durability Before Promise", "One Vote Per Term");
});

// Rules: 59
test("seeded bug: the simulator catches a node that sends votes and acknowledgements before its state is on disk (Figure 2)", async () => {
  class HastyCore extends RaftCore {
    override takeOutput(): Output {
      const output = super.takeOutput();
      const messages = [...output.messages, ...output.messagesAfterPersist];
      return { ...output, messages, messagesAfterPersist: [] };
    }
  }
  await assertCaughtAs(
    { createCore: (...given) => new HastyCore(...given) },
    "Durability Before Promise",
  );
});

test("seeded bug: storage that reports a write as durable too early is caught", async () => {
  class LyingStorage extends SimStorage {
    readonly #soon: (fn: () => void) => void;

    constructor(...[context]: ConstructorParameters<typeof SimStorage>) {
      super(context);
      this.#soon = (fn) => context.process.soon(fn);
    }

    override persist(batch: PersistBatch, done: () => void): void {
      super.persist(batch, () => {});
      this.#soon(done);
    }
  }
  await assertCaughtAs(
    { createStorage: (context) => new LyingStorage(context) },
    "Durability Before Promise",
    "Committed On Quorum",
  );
});

test("seeded bug: a storage that forgets votes is caught (§5.2)", async () => {
  class ForgetfulStorage extends SimStorage {
    override persist(batch: PersistBatch, done: () => void): void {
      const { hardState } = batch;
      const kept = hardState === null ? null : { ...hardState, votedFor: null };
      super.persist({ ...batch, hardState: kept }, done);
    }
  }
  await assertCaughtAs(
    { createStorage: (context) => new ForgetfulStorage(context) },
    "Durability Before Promise",
    "One Vote Per Term",
  );
});

test("seeded bug: the simulator catches a follower that acknowledges entries despite a log mismatch (§5.3)", async () => {
  const createCore = coreWithMessages((message) =>
    message.type === "AppendEntriesReply" && !message.success
      ? { ...message, success: true, matchIndex: message.prevLogIndex }
      : message,
  );
  await assertCaughtAs({ createCore }, "Durability Before Promise", "Replication Belief");
});

// Rules: 62
test("seeded bug: a node that counts itself alone as a majority is caught (§5.2, §5.4)", async () => {
  await assertCaughtAs(
    {
      createCore: (config, recovered, random, codec) => {
        const configuration = configurationOf({ voters: [config.nodeId] });
        const snapshot = { ...recovered.snapshot, configuration };
        return new RaftCore(config, { ...recovered, snapshot }, random, codec);
      },
    },
    "Election Safety",
    "Log Matching",
    "Committed Immutable",
    "Committed On Quorum",
  );
});

test("seeded bug: a leader that reads without asking a majority is caught (Diss. §6.4)", async () => {
  class HastyReader extends RaftCore {
    #ownReads: RequestId[] = [];
    #nextRead = 1;

    override readIndex(): RequestId {
      if (this.view().role !== "leader") return super.readIndex();
      this.#ownReads.push(-this.#nextRead);
      return -this.#nextRead++;
    }

    override hasOutput(): boolean {
      return super.hasOutput() || this.#ownReads.length > 0;
    }

    override takeOutput(): Output {
      const output = super.takeOutput();
      const readIndex = this.view().commitIndex;
      const own = this.#ownReads.splice(0).map((requestId) => ({ requestId, readIndex }));
      return { ...output, readStates: [...output.readStates, ...own] };
    }
  }
  await assertCaughtAs({ createCore: (...given) => new HastyReader(...given) }, "Fresh Reads");
});

test("seeded bug: the simulator catches a node that applies an altered copy of a committed entry (§5.4.3)", async () => {
  class CorruptingCore extends RaftCore {
    override takeOutput(): Output {
      const output = super.takeOutput();
      return { ...output, committedEntries: output.committedEntries.map(bend) };
    }
  }
  const bend = (entry: LogEntry): LogEntry =>
    entry.index % 7 === 0 && entry.kind === "command"
      ? { ...entry, data: entry.data.slice(0, -1) }
      : entry;
  await assertCaughtAs(
    { createCore: (...given) => new CorruptingCore(...given) },
    "State Machine Safety",
  );
});

test("seeded bug: a cluster that never starts an election is caught as a liveness failure (§5.2)", async () => {
  class NoTimeoutCore extends RaftCore {
    override tick(): void {}
  }
  await assertCaughtAs({ createCore: (...given) => new NoTimeoutCore(...given) }, "Liveness");
});

test("seeded bug: an exception in the Raft core is reported with its message", async () => {
  class ThrowingCore extends RaftCore {
    override propose(): never {
      throw new TypeError("fell over");
    }
  }
  const failure = await firstFailure({ createCore: (...given) => new ThrowingCore(...given) });
  assert.equal(failure.invariant, "No Exception");
  assert.match(failure.message, /fell over/u);
});

/** A correct core, except for how it encodes and decodes configurations. */
function coreWithCodec(
  change: (codec: ConfigurationCodec) => ConfigurationCodec,
): NonNullable<NodeParts["createCore"]> {
  return (config, recovered, random, codec) =>
    new RaftCore(config, recovered, random, change(codec));
}

test("seeded bug: the simulator catches a node that uses the previous configuration instead of the latest (§6)", async () => {
  const createCore = coreWithCodec((codec) => {
    const seen: { readonly text: string; readonly configuration: Configuration }[] = [];
    return {
      ...codec,
      encode: (configuration) => codec.encode(configuration),
      decode: (data) => {
        const configuration = codec.decode(data);
        const text = Buffer.from(data).toString("latin1");
        let at = seen.findIndex((one) => one.text === text);
        if (at < 0) at = seen.push({ text, configuration }) - 1;
        return seen[at - 1]?.configuration ?? configuration;
      },
    };
  });
  await assertCaughtAs({ createCore }, "Configuration Safety");
});

test("seeded bug: a change of members without a joint configuration is caught (§6)", async () => {
  const createCore = coreWithCodec((codec) => ({
    encode: (configuration) => codec.encode({ ...configuration, votersOutgoing: [] }),
    decode: (data) => codec.decode(data),
  }));
  const changesOften = ({ membershipChangeGapMeanUs }: SimulationPlan): boolean =>
    membershipChangeGapMeanUs === 60_000;
  const says = /their quorums do not overlap$/u;
  const failure = await firstFailure({ createCore }, changesOften, undefined, says);
  assertInvariantIn(failure, ["Configuration Safety"]);
});

test("seeded bug: learners that count as voters are caught (Diss. §4.2.1)", async () => {
  const createCore = coreWithCodec((codec) => ({
    encode: (configuration) => codec.encode(configuration),
    decode: (data) => {
      const configuration = codec.decode(data);
      const voters = [...configuration.voters, ...configuration.learners].toSorted();
      return { ...configuration, voters, learners: [], staging: [] };
    },
  }));
  await assertCaughtAs({ createCore }, "Configuration Safety");
});

test("seeded bug: servers that start an election against a live leader are caught (§6)", async () => {
  const createCore = coreWithMessages((message) => {
    if (message.type === "PreVoteReply") return { ...message, voteGranted: true };
    if (message.type === "RequestVote") return { ...message, leadershipTransfer: true };
    return message;
  });
  // This bug also keeps the cluster from converging, so look for the disruption's message.
  const disruption = await firstFailure({ createCore }, undefined, undefined, /came back, and/u);
  assertInvariantIn(disruption, ["No Disruption"]);
});

test("seeded bug: the simulator catches a node that compacts its log before the snapshot is on disk (§7)", async () => {
  class HastySnapshots extends SimSnapshotStore {
    readonly #later: (done: () => void) => void;

    constructor(...[options]: ConstructorParameters<typeof SimSnapshotStore>) {
      super(options);
      this.#later = options.later;
    }

    override create(...given: Parameters<SimSnapshotStore["create"]>): SnapshotWriter {
      return { ...super.create(...given), finish: this.#later };
    }
  }
  await assertCaughtAs(
    { createSnapshots: (options) => new HastySnapshots(options) },
    "Snapshot Durable",
  );
});

test("seeded bug: the simulator catches a follower that keeps a conflicting log after installing a snapshot (§7)", async () => {
  class KeepingStorage extends SimStorage {
    override persist(batch: PersistBatch, done: () => void): void {
      const { snapshot } = batch;
      const kept = snapshot === undefined ? {} : { snapshot: { ...snapshot, keepsLog: true } };
      super.persist({ ...batch, ...kept }, done);
    }
  }
  const failure = await firstFailure({ createStorage: (context) => new KeepingStorage(context) });
  assert.match(
    failure.message,
    /a log that is kept ends before it begins|its log up to there differs/u,
  );
});

test("seeded bug: a snapshot with the wrong configuration for its index is caught (§7)", async () => {
  class MemberlessStorage extends SimStorage {
    readonly #first: Configuration;

    constructor(...[context]: ConstructorParameters<typeof SimStorage>) {
      super(context);
      this.#first = this.recovered.snapshot.configuration;
    }

    override persist(batch: PersistBatch, done: () => void): void {
      const { snapshot } = batch;
      if (snapshot === undefined) {
        super.persist(batch, done);
        return;
      }
      const point = { ...snapshot.point, configuration: this.#first, configurationIndex: 0 };
      super.persist({ ...batch, snapshot: { ...snapshot, point } }, done);
    }
  }
  await assertCaughtAs(
    { createStorage: (context) => new MemberlessStorage(context) },
    "Configuration Safety",
  );
});

/** A store that ignores the sessions of puts and deletes while `forgetsSessions` returns true. */
class ChangedMachine extends KvStateMachine {
  protected isRestored = false;

  override apply(entry: LogEntry): KvResult {
    const command = decodeCommand(entry.data);
    const isChange = command.kind === "put" || command.kind === "delete";
    if (!isChange || command.session === null || !this.forgetsSessions()) return super.apply(entry);
    const { clusterTimeMs } = command;
    return super.apply({
      ...entry,
      data: encodeCommand(command, { clusterTimeMs, session: null }),
    });
  }

  override restore(): StateRestorer {
    const restorer = super.restore();
    return {
      write: (chunk) => restorer.write(chunk),
      finish: () => {
        restorer.finish();
        this.isRestored = true;
      },
    };
  }

  protected forgetsSessions(): boolean {
    return true;
  }
}

test("seeded bug: a store that applies retried writes twice is caught (Diss. §6.3)", async () => {
  await assertCaughtAs({ createStateMachine: () => new ChangedMachine() }, "Exactly Once");
});

test("seeded bug: the simulator catches a store that loses client sessions when it restores a snapshot (Diss. §6.3)", async () => {
  class ForgettingMachine extends ChangedMachine {
    protected override forgetsSessions(): boolean {
      return this.isRestored;
    }
  }
  await assertCaughtAs(
    { createStateMachine: () => new ForgettingMachine() },
    "Exactly Once",
    "Determinism",
  );
});

test("seeded bug: the simulator catches a snapshot that differs from the result of replaying the log up to its index (§7)", async () => {
  class StrayMachine extends KvStateMachine {
    override restore(): StateRestorer {
      const restorer = super.restore();
      const key = Buffer.from("stray");
      const data = encodeCommand({ kind: "put", key, value: key });
      return {
        write: (chunk) => restorer.write(chunk),
        finish: () => {
          restorer.finish();
          this.apply({ index: 2 ** 50, term: 1, kind: "command", data });
        },
      };
    }
  }
  await assertCaughtAs({ createStateMachine: () => new StrayMachine() }, "Snapshot Equals Replay");
});

test("seeded bug: the simulator catches a node that votes as if its damaged log were intact (§5.4.1)", async () => {
  const createCore: NonNullable<NodeParts["createCore"]> = (config, recovered, random, codec) =>
    new RaftCore(config, { ...recovered, voteFloor: null }, random, codec);
  const failure = await firstFailure(
    { createCore },
    ({ faults, configuration }) =>
      faults.has("damage") && faults.has("powerCut") && configuration.voters.length === 3,
    // Over streams, its peers would refuse it as a reverted disk before it could vote.
    "messages",
  );
  assertInvariantIn(failure, [
    // The log also names the members: a server that forgot it counts the wrong quorum.
    "Election Safety",
    "Leader Completeness",
    "Committed Immutable",
    "Committed On Quorum",
    "Replication Belief",
  ]);
});
