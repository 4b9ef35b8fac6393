import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readSync,
  statSync,
  writeSync,
} from "node:fs";
import { basename, join } from "node:path";
import type { SeededRandom } from "@quorate/wire/random";
import { ChaosProblem } from "../polling.ts";
import type { ChaosNode } from "../chaos-node.ts";
import { endOfDetectableDamage } from "./wal-frames.ts";
import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { withClaimedNodes, POSTPONED, pickNode } from "./fault.ts";

type FileKind = "database" | "write-ahead log" | "snapshot";

/** Flips bits in the files of a minority. The node must detect them, and recover from the others. */
export const CORRUPTIONS: readonly Fault[] = (
  ["database", "write-ahead log", "snapshot"] as const
).map((fileKind) => ({
  kind: "corrupt",
  shape: fileKind,
  run: (context) => corrupt(context, fileKind),
}));

/** The part of a file in which bits may be flipped. */
interface ByteRange {
  readonly path: string;
  readonly from: number;
  readonly to: number;
}

async function corrupt(context: FaultContext, fileKind: FileKind): Promise<FaultOutcome> {
  const { cluster, random } = context;
  const node = cluster.mayDamage ? pickNode(context) : null;
  if (node === null) return POSTPONED;
  return await withClaimedNodes(context, [node], async () => {
    // A clean shutdown checkpoints the write-ahead log, which could otherwise mask the damage.
    if (fileKind === "database") await cluster.stop(node);
    else await node.terminate("SIGKILL");
    const range = findCorruptibleRange(node, fileKind);
    if (range === null) {
      node.launch();
      await cluster.waitForStatus(node);
      return POSTPONED;
    }
    const logLength = node.logLength();
    cluster.markDamaged(node);
    const bits = flipBits(range, random);
    context.recordOnset([node.id], `${bits} bits flipped in ${basename(range.path)} of ${node.id}`);
    node.launch({ mayExit: true });
    const end = await cluster.waitForReplyOrExit(node);
    const warning = node.warningSince(logLength, /damage|checksum/iu);
    if (end !== null) {
      if (warning === null) throw new ChaosProblem(`${node.id} ended by ${end} without a reason`);
      const newcomer = await replace(context, node);
      return { kind: "fired", effect: `refused to start: ${warning}; ${newcomer} in its place` };
    }
    await cluster.waitForRepair(node);
    return warning === null
      ? { kind: "idle", why: "no flipped bit was in a page that is used" }
      : { kind: "fired", effect: `repaired from the others: ${warning}` };
  });
}

/** Replaces a member with a new node, and returns the new node's id. */
export async function replace({ cluster }: FaultContext, node: ChaosNode): Promise<string> {
  const newcomer = await cluster.launchJoiningNode();
  const { id, address } = newcomer;
  await cluster.changeMembers(
    { kind: "replace", id: node.id, withId: id, address },
    (voters) => voters.includes(id) && !voters.includes(node.id),
  );
  await cluster.stopRemovedNode(node);
  cluster.release([newcomer]);
  return id;
}

function findCorruptibleRange(node: ChaosNode, fileKind: FileKind): ByteRange | null {
  const database = join(node.dataDirectory, "raft.db");
  switch (fileKind) {
    case "database":
      return wholeFile(database);
    case "write-ahead log": {
      // Leave the last transaction intact, because damage there is indistinguishable from a torn
      // write.
      const path = `${database}-wal`;
      const to = endOfDetectableDamage(path);
      return to === null ? null : { path, from: 0, to };
    }
    case "snapshot": {
      const folder = join(node.dataDirectory, "snapshots");
      const newest = (existsSync(folder) ? readdirSync(folder) : [])
        .filter((name) => name.endsWith(".snap"))
        .toSorted((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))
        .at(-1);
      return newest === undefined ? null : wholeFile(join(folder, newest));
    }
  }
}

function wholeFile(path: string): ByteRange | null {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  return size === 0 ? null : { path, from: 0, to: size };
}

const FLIPS_PER_BYTE = [1e-6, 1e-5, 1e-4, 1e-3] as const;

/** Flips random bits, at least one, and returns their number. */
function flipBits({ path, from, to }: ByteRange, random: SeededRandom): number {
  const count = Math.max(1, Math.round((to - from) * random.pick(FLIPS_PER_BYTE)));
  const file = openSync(path, "r+");
  const byte = new Uint8Array(1);
  for (let flip = 0; flip < count; flip += 1) {
    const at = from + random.below(to - from);
    readSync(file, byte, 0, 1, at);
    byte[0] = (byte[0] ?? 0) ^ (1 << random.below(8));
    writeSync(file, byte, 0, 1, at);
  }
  closeSync(file);
  return count;
}
