import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../testkit/src/temporary-folder.ts";
import {
  isKilledAsAWhole,
  type LimitedCgroup,
  limitedCgroups,
} from "../../src/budget/cgroup-memory.ts";
import {
  DECODING,
  IDLE,
  IMPORTING,
  LOADED_KIB,
  POSITION,
  PROGRESS_LENGTH,
  STEP,
  TIMEOUT_MS,
  TRIP,
} from "../../src/handlers/messages/process-messages.ts";
import { ThreadWatch } from "../../src/handlers/child/thread-watch.ts";

const MIB = 2 ** 20;

/** A process that had 50 MiB when it had loaded its state. */
function watchAt(position: number, cgroups: LimitedCgroup[] = []) {
  const progress = new Int32Array(PROGRESS_LENGTH);
  Object.assign(progress, { [POSITION]: position, [TIMEOUT_MS]: 1000, [LOADED_KIB]: 50 * 1024 });
  const watch = new ThreadWatch(progress, {
    heapMaxBytes: null,
    growthMaxBytes: 170 * MIB,
    cgroups,
  });
  const endsAfterMs = (): number | null => {
    for (let ms = 10; ms <= 100_000; ms += 10) if (watch.check(10, 50 * MIB) !== null) return ms;
    return null;
  };
  return { progress, watch, endsAfterMs };
}

test("thread watch: a call may take its time limit, an import a minute, and a state any time", () => {
  assert.deepEqual(
    [3, IMPORTING, DECODING, IDLE].map((at) => watchAt(at).endsAfterMs()),
    [1000, 60_000, null, 3000],
  );
});

test("thread watch: each call has its own time, and a pause of the process does not count", () => {
  const { progress, watch } = watchAt(3);
  for (let checks = 1; checks < 1000; checks++) {
    if (checks % 90 === 0) Atomics.add(progress, STEP, 1);
    assert.equal(watch.check(checks % 90 === 1 ? 0 : 10, 0), null);
  }
  assert.equal(watch.check(60_000, 0), null);
  for (let checks = 0; checks < 3; checks++) watch.check(200, 0);
  assert.partialDeepStrictEqual(watch.check(200, 0), { position: 3 });
});

test("thread watch: a long wait for the node is free, and many short ones are not", () => {
  const paused = watchAt(3);
  Atomics.add(paused.progress, TRIP, 1);
  assert.equal(paused.endsAfterMs(), null);
  Atomics.add(paused.progress, TRIP, 1);
  assert.equal(paused.endsAfterMs(), 990);

  const { progress, watch } = watchAt(3);
  const ends = Array.from({ length: 100 }, (_, check) => {
    Atomics.store(progress, TRIP, 2 * check + 1);
    return watch.check(10, 0) !== null;
  });
  assert.equal(ends.indexOf(true), 99);
});

test("thread watch: growth ends the process, but blames no call", () => {
  const { watch } = watchAt(3);
  assert.equal(watch.check(0, 220 * MIB), null);
  assert.partialDeepStrictEqual(watch.check(0, 221 * MIB), { position: IDLE });
});

for (const [limit, usage, prefix] of [
  ["max", "current", ""],
  ["limit_in_bytes", "usage_in_bytes", "total_"],
]) {
  test(`thread watch: a process that has grown ends before it fills memory.${limit}, of which cached files and names are free`, (t) => {
    const [folder, unlimited] = [temporaryFolder(t), temporaryFolder(t)];
    writeFileSync(join(folder, `memory.${limit}`), `${512 * MIB}\n`);
    writeFileSync(
      join(unlimited, `memory.${limit}`),
      prefix === "" ? "max\n" : "9223372036854771712\n",
    );
    writeFileSync(join(folder, `memory.${usage}`), `${511 * MIB}\n`);
    const { watch } = watchAt(3, limitedCgroups([unlimited, folder, join(folder, "missing")]));
    const ends = (cachedMib: number, residentMib: number): boolean => {
      const quarter = (cachedMib * MIB) / 4;
      const names = 2 * quarter;
      if (prefix !== "") writeFileSync(join(folder, "memory.kmem.usage_in_bytes"), `${names}\n`);
      const own =
        prefix === "" ? `slab_reclaimable ${names}\n` : "inactive_file 0\nactive_file 0\n";
      writeFileSync(
        join(folder, "memory.stat"),
        `${own}${prefix}inactive_file ${quarter}\n${prefix}active_file ${quarter}\n`,
      );
      return watch.check(0, residentMib * MIB) !== null;
    };
    assert.deepEqual(
      [ends(64, 200), ends(62, 200), ends(40, 82), ends(40, 83)],
      [false, true, false, true],
    );
    // Ordinary garbage ends it only if that is more than what is left.
    assert.deepEqual([ends(20, 71), ends(20, 72), ends(0, 50)], [false, true, false]);
    writeFileSync(join(folder, `memory.${limit}`), `${1024 * MIB}\n`);
    assert.equal(ends(0, 200), false, "the container was resized");
  });
}

test("thread watch: memory.high, where the kernel kills nobody, ends no process", (t) => {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, "memory.high"), `${512 * MIB}\n`);
  writeFileSync(join(folder, "memory.current"), `${513 * MIB}\n`);
  const ends = ["max", 1024 * MIB, 514 * MIB].map((max) => {
    writeFileSync(join(folder, "memory.max"), `${max}\n`);
    return watchAt(3, limitedCgroups([folder])).watch.check(0, 60 * MIB) !== null;
  });
  assert.deepEqual(ends, [false, false, true]);
});

test("cgroup: it is killed as a whole if it or a parent says so", (t) => {
  const [parent, own, v1] = [temporaryFolder(t), temporaryFolder(t), temporaryFolder(t)];
  writeFileSync(join(parent, "memory.oom.group"), "1\n");
  writeFileSync(join(own, "memory.oom.group"), "0\n");
  assert.deepEqual(
    [[parent, own], [own], [v1]].map((folders) => isKilledAsAWhole(folders)),
    [true, false, false],
  );
});
