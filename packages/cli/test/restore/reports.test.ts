import assert from "node:assert/strict";
import { test } from "node:test";
import type { RestoreResult } from "@quorate/wire/founding";
import type { Assessment, RecoveryResult } from "@quorate/wire/recovery";
import { simBackup } from "../../../sim/src/founding/sim-backup.ts";
import { Printer } from "../../src/output/printer.ts";
import { printPlan } from "../../src/recovery/plan-report.ts";
import { printResult } from "../../src/recovery/result-report.ts";
import type { BackupArgument } from "../../src/restore/backup-argument.ts";
import { printRestore } from "../../src/restore/restore-report.ts";
import { describeProgress } from "../../src/restore/run-restore.ts";
import { Hints } from "../../src/shell/hints.ts";

const leader = { clusterId: "c", nodeId: "n1", revision: 9, keyCount: 0, members: [{ id: "n1" }] };

function printed(print: (printer: Printer) => void): string {
  let text = "";
  const sink = { write: (chunk: string | Uint8Array) => void (text += String(chunk)) };
  const hints = new Hints("quorate", () => true);
  print(
    new Printer({
      stdout: sink,
      stderr: sink,
      environment: {},
      hints,
      color: false,
      verbose: false,
      format: "simple",
      quiet: false,
    }),
  );
  return text;
}

test("restore report: warns if the restored time is approximate or the backup was saved with --stale", () => {
  const report = (archive: object | null, isNew: boolean): string => {
    const backup = { header: simBackup({}, { isStale: true }).header, archive } as BackupArgument;
    return printed((printer) =>
      printRestore(printer, backup, { leader, isNew } as unknown as RestoreResult),
    );
  };
  assert.match(report(null, true), /continue from 9.*saved with --stale/su);
  assert.doesNotMatch(report(null, false), /continue from|--stale/u);
  assert.match(report({ isApproximate: true }, false), /no time from a leader/u);
});

test("restore report: names an application's state only if the backup has one", () => {
  const report = (hasApplication: boolean): string => {
    const backup = {
      ...simBackup({}, { hasApplication }),
      archive: null,
    } as unknown as BackupArgument;
    return printed((printer) =>
      printRestore(printer, backup, { leader } as unknown as RestoreResult),
    );
  };
  assert.match(report(true), /backup: +the application's state and 0 keys of /u);
  assert.match(report(false), /backup: +0 keys of /u);
});

test("restore progress: shows the progress of the slowest node", () => {
  const done = { node: "n1", receivedBytes: 100, writtenBytes: 100, stateHash: "h" };
  for (const [nodes, text] of [
    [[], /^reserving/u],
    [[done, { ...done, receivedBytes: 40, stateHash: null }], /^uploading the backup: 40 %/u],
    [[done, { ...done, stateHash: null }], /^writing/u],
    [[done], /^starting/u],
  ] as const) {
    assert.match(describeProgress(nodes, 100), text);
  }
});

test("quorum recovery report: warns that the recovered user accounts may be outdated, so revocations must be repeated", () => {
  const copy = simBackup({}, { users: 1, accessKnownUntilMs: 1e12 });
  const result = {
    plan: { id: "p", survivors: [{}], lost: ["n1.0a1b2c"] },
    leader,
    copy,
  } as unknown as RecoveryResult;
  const text = printed((printer) =>
    printResult(printer, result, { isLocal: false, savedTo: null }),
  );
  assert.match(text, /Repeat any revocation.*credentials from before 2001-09-09/su);
  assert.doesNotMatch(text, /Next, replace/u);
});

test("'quorate recover': when no member is lost, the printed plan omits the instruction to stop lost nodes", () => {
  const source = {
    log: { id: "n1", voters: ["n1"], votersOutgoing: [], lastLogIndex: 1, commitIndex: 1 },
  };
  const none = { survivors: [], lost: [] };
  const assessment = {
    ...none,
    plan: { ...none, id: "p" },
    source,
    ignored: [],
  } as unknown as Assessment;
  const text = printed((printer) => printPlan(printer, assessment));
  assert.match(text, /must move to the new one.*recover --apply p\n/su);
  assert.doesNotMatch(text, /stopped for good/u);
});

test("quorum recovery report: names an application's state, which may be all the data", () => {
  for (const [header, contents] of [
    [{ keys: 0, hasApplication: false }, "0 keys"],
    [{ keys: 0, hasApplication: true }, "the application's state and 0 keys"],
    [{ keys: 1, hasApplication: true }, "the application's state and 1 key"],
  ] as const) {
    const plan = { id: "p", survivors: [{}], lost: [] };
    const result = { plan, leader, copy: simBackup({}, header) } as unknown as RecoveryResult;
    const text = printed((printer) =>
      printResult(printer, result, { isLocal: false, savedTo: null }),
    );
    assert.equal(/It began with .*: (.*)\./u.exec(text)?.[1], contents);
  }
});
