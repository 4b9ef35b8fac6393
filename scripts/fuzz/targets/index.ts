import { bodyOf, goldenFrames, pickByType, record } from "../recordings.ts";
import type { Target } from "../target.ts";
import { coreTarget } from "./core.ts";
import { credentialTargets } from "./credentials.ts";
import { snapshotFilesTarget, snapshotPiecesTarget, storageTarget } from "./disk.ts";
import { firstRequestTarget, metadataTarget, tokensTarget } from "./etcd-headers.ts";
import { etcdRequestTargets } from "./etcd-requests.ts";
import { backupsTarget, importsTarget, recordingsTarget } from "./files.ts";
import { framesTarget } from "./frames.ts";
import { commandsTarget, sampleConfigurations, snapshotsTarget } from "./store.ts";
import { clusterFileTargets, commandLineTarget, daemonTargets, historyTarget } from "./texts.ts";
import { configurationTarget, entriesTarget, messagesTarget, sampleEntries } from "./wire.ts";

/** They begin with what simulated clusters say, which takes some seconds to record. */
const RECORDED: ReadonlySet<string> = new Set(["frames", "messages", "core"]);

/** Everything that takes bytes from outside. Without `wanted`, all are to be run. */
export async function makeTargets(wanted: readonly string[] | null): Promise<Target[]> {
  const isRecorded = wanted === null || wanted.some((name) => RECORDED.has(name));
  const recordings = isRecorded ? await record() : [];
  const recorded = recordings.flatMap(({ frames }) => frames);
  const golden = goldenFrames();
  const hellos = goldenFrames("connection.json").map(bodyOf);
  return [
    framesTarget([golden.slice(0, 10), ...recordings.map(({ frames }) => frames.slice(0, 25))]),
    messagesTarget("messages", [...golden, ...pickByType(recorded)].map(bodyOf)),
    messagesTarget("hellos", hellos),
    entriesTarget([...sampleEntries(), ...goldenFrames("entries.json")]),
    configurationTarget([...sampleConfigurations(), ...goldenFrames("configurations.json")]),
    commandsTarget(),
    snapshotsTarget(),
    coreTarget(recordings),
    ...etcdRequestTargets(),
    metadataTarget(),
    firstRequestTarget(),
    await tokensTarget(),
    ...(await credentialTargets()),
    backupsTarget(),
    importsTarget(),
    recordingsTarget(),
    historyTarget(),
    ...daemonTargets(),
    ...clusterFileTargets(),
    commandLineTarget(),
    snapshotFilesTarget(),
    snapshotPiecesTarget(),
    await storageTarget(),
  ];
}
