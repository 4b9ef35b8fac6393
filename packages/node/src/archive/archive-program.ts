/*
 * Checks or restores an archive in a helper process. The parent process reads the archive's storage
 * on the helper's behalf.
 */
import { writeFile } from "node:fs/promises";
import type { ArchiveCall, ArchiveJob, ArchiveLister, ArchiveReply } from "@quorate/wire/backup";
import { type ArchiveSource, damagedError } from "./archive-catalog.ts";
import { checkArchive } from "./check-archive.ts";
import { restoreArchive } from "./restore-archive.ts";

type ListEntry =
  ReturnType<ArchiveLister["list"]> extends AsyncIterable<infer Entry> ? Entry : never;

export async function runArchiveJob({ rootName, restore }: ArchiveJob): Promise<unknown> {
  const source = parentSource(rootName);
  try {
    if (restore === null) return await checkArchive(source);
    const result = await restoreArchive(source, restore.goal);
    if (result.kind !== "restored") return result;
    const { backup, ...restored } = result;
    await writeFile(restore.path, backup, { mode: 0o600 });
    return restored;
  } finally {
    process.channel?.unref();
  }
}

function parentSource(rootName: string): ArchiveSource {
  const waiting = new Map<number, (reply: ArchiveReply) => void>();
  let lastId = 0;
  process.on("message", (reply: ArchiveReply) => waiting.get(reply.id)?.(reply));
  const call = async <T>(method: ArchiveCall["method"], name: string): Promise<T> => {
    const id = (lastId += 1);
    const { value, hasFailed, damage } = await new Promise<ArchiveReply>((resolve) => {
      waiting.set(id, resolve);
      process.send?.({ id, method, name } satisfies ArchiveCall, () => undefined);
    });
    waiting.delete(id);
    if (hasFailed) throw new Error(`${name} could not be read`);
    if (damage !== undefined) throw damagedError(damage);
    return value as T;
  };
  return {
    rootName,
    get: (name) => call("get", name),
    async *list(folder) {
      yield* await call<ListEntry[]>("list", folder);
    },
    async *stream(name) {
      let chunk = await call<Uint8Array | null>("stream", name);
      for (; chunk !== null; chunk = await call("next", name)) yield chunk;
    },
  };
}
