import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { defineStateMachine } from "@quorate/client/lib";
import { encodeTypedCall, stateMachineCodeOf, unpackData } from "@quorate/wire";
import { BackupDecoder } from "@quorate/wire/backup";
import { SeededRandom } from "@quorate/wire/random";
import { findLineages } from "../../src/archive/archive-catalog.ts";
import { ArchiveReplay } from "../../src/archive/archive-replay.ts";
import { restoreArchive } from "../../src/archive/restore-archive.ts";
import type { Root } from "../../src/handlers/object-state/effects.ts";
import { NO_EFFECTS } from "../../src/kv/machine/encoded-state.ts";
import { BatchRunner } from "../../src/handlers/calls/batch-runner.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { LoggedMachine } from "../../src/kv/machine/logged-machine.ts";
import { LoggedStateReader } from "../../src/kv/machine/logged-state-reader.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { systemClock } from "../../src/server/system-clock.ts";
import { BackupStream } from "../../src/service/backup/backup-stream.ts";
import { MemoryArchive, type WriteOptions } from "./memory-archive.ts";
import { Recording, timeAt } from "./recording.ts";

const DEFINITION = defineStateMachine({ index: 2, text: "" }).command(
  "fill",
  Number,
  (state, length) => {
    state.index += 1;
    state.text = String(state.index).padEnd(length);
  },
);
const LAST_INDEX = 12;

/** No key is ever written. The state holds the index of its last command. Full backups are at 2 and 8. */
async function record(
  { textBytes = 0, clock = timeAt, sharesEntries = false } = {},
  options: WriteOptions = {},
): Promise<MemoryArchive> {
  const code = stateMachineCodeOf(DEFINITION()) ?? assert.fail();
  const [runner, machine] = [new BatchRunner(code), new LoggedMachine()];
  const [store, recording] = [new KvStateMachine(machine), new Recording(() => false)];
  const image = DEFINITION().save();
  const commandAt = (index: number): KvCommand => {
    if (index === 1) return { kind: "upgrade", level: NEWEST_LEVEL };
    const entry = { kind: "machine", base: machine.version, offset: 0, label: NO_EFFECTS } as const;
    if (index === 2) return { ...entry, step: "state", body: image };
    const result = runner.run({
      kind: "command",
      image: index === 3 ? image : null,
      effects: NO_EFFECTS,
      timeoutMs: 0,
      calls: [encodeTypedCall("fill", textBytes)],
      commands: { index, timeMs: 0, outcomeMaxBytes: Infinity, room: { kind: "free" } as const },
    });
    assert.ok(result.kind === "ran");
    const outcome = {
      ...entry,
      step: "outcome",
      body: result.results[0] ?? assert.fail(),
    } as const;
    if (!sharesEntries) return outcome;
    const retry = { ...entry, step: "retry", body: NO_EFFECTS } as const;
    const changes = [retry, outcome].map((one) =>
      Object.assign(one, { session: null, clusterTimeMs: 0 }),
    );
    return { kind: "changes", changes };
  };
  for (let index = 1; index <= LAST_INDEX; index++) {
    const envelope = {
      clusterTimeMs: 0,
      session: null,
      ...(index === 1 ? {} : { proposedAtMs: clock(index) }),
    };
    const entry = {
      index,
      term: 1,
      kind: "command",
      data: encodeCommand(commandAt(index), envelope),
    } as const;
    store.apply(entry);
    recording.commands.set(index, entry);
    recording.last.index = index;
    if (index !== 2 && index !== 8) continue;
    const point = { clusterId: "prod", node: "n1", index, term: 1, timeMs: timeAt(index) };
    const stream = new BackupStream(store, { ...point, ...recording.identity, isStale: false });
    const chunks = [];
    for (; !stream.isEnded; await stream.fill(systemClock)) chunks.push(stream.read());
    stream.release();
    recording.fulls.set(index, { header: stream.header, bytes: Buffer.concat(chunks) });
  }
  return new MemoryArchive().write(recording, new SeededRandom("unused"), {
    segmentEntries: 1,
    ...options,
  });
}

async function restore(
  archive: MemoryArchive,
  timeMs?: number,
): Promise<{ index: unknown; bytes: Buffer }> {
  const result = await restoreArchive(archive, { timeMs });
  assert.ok(result.kind === "restored", JSON.stringify(result));
  const bytes = await buffer(result.backup);
  const [reader, machine] = [new LoggedStateReader(), new LoggedMachine()];
  const restorer = new KvStateMachine().restore("storeOnly", reader);
  const decoder = new BackupDecoder((content) => restorer.write(content));
  decoder.write(bytes);
  decoder.finish();
  restorer.finish();
  await reader.loadInto(machine);
  const [, state] = unpackData(machine.journal?.state.image ?? assert.fail()) as Root;
  return { index: state["index"], bytes };
}

test("a state machine's archive: every time gives its state, though the revision never rises", async () => {
  for (const archive of [await record(), await record({ sharesEntries: true })]) {
    for (let index = 2; index <= LAST_INDEX; index++) {
      assert.equal((await restore(archive, timeAt(index))).index, index);
      if (index > 2) assert.equal((await restore(archive, timeAt(index) - 1)).index, index - 1);
    }
  }
});

test("a state machine's archive: the time of a shared entry counts, even if the clock then goes back", async () => {
  const clock = (index: number): number => timeAt(index === 11 ? 20 : index);
  const archive = await record({ clock, sharesEntries: true });
  const [lineage = assert.fail()] = await findLineages(archive);
  const replay = await ArchiveReplay.load(
    archive,
    lineage,
    lineage.fullBackups[0] ?? assert.fail(),
  );
  assert.ok(replay instanceof ArchiveReplay);
  assert.equal(await replay.run({}), "end");
  assert.equal(replay.lastGoodPosition.timeMs, timeAt(20));
});

test("a state machine's archive: a later full backup does not stand in for a time in a gap", async () => {
  const archive = await record({}, { gap: [5, 8] });
  const refusal = await restoreArchive(archive, { timeMs: timeAt(6) });
  assert.ok(refusal.kind === "broken");
  assert.equal(refusal.newest?.hasStateMachine, true);
  assert.equal((await restore(archive, refusal.newest.timeMs)).index, 4);
  assert.equal((await restore(archive, refusal.afterGap?.timeMs)).index, 8);
});

test("a state machine's archive: a time that a clock passed twice is refused", async () => {
  const archive = await record({ clock: (index) => timeAt(index === 4 ? 7 : index) });
  assert.equal((await restoreArchive(archive, { timeMs: timeAt(5) })).kind, "clockWentBack");
  assert.equal((await restore(archive, timeAt(7))).index, 7);
});

test("a state machine's archive: a replay keeps few effects, and gives the same state from any full backup", async () => {
  const archive = await record({ textBytes: 700_000 });
  const [lineage = assert.fail()] = await findLineages(archive);
  const [first = assert.fail(), second = assert.fail()] = lineage.fullBackups;
  const replay = await ArchiveReplay.load(archive, lineage, first);
  assert.ok(replay instanceof ArchiveReplay);
  assert.equal(await replay.run({}), "end");
  assert.ok(replay.store.applicationBytes < 5_000_000);
  const newest = await restore(archive);
  assert.equal(newest.index, LAST_INDEX);
  assert.ok(newest.bytes.equals((await restore(archive)).bytes));
  archive.objects.delete(second.name);
  assert.equal((await restore(archive)).index, LAST_INDEX);
});
