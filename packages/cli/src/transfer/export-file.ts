import type { FileHandle } from "node:fs/promises";
import { open, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";

import { CommandError } from "../shell/errors.ts";
import { pathOf } from "../shell/input-file.ts";
import { fileFailure, isAbsence } from "../local-cluster/file-failure.ts";
import type { BegunExport } from "./begun-export.ts";
import { readBegun } from "./begun-export.ts";

/** What takes the lines of an export. */
export interface ExportSink {
  /** Fulfilled when there is room for more. */
  write(text: string): Promise<void>;
}

/**
 * The file of an export. Until it is whole it has another name, so that nothing that was there is lost
 * before something better has taken its place.
 */
export class ExportFile implements ExportSink {
  /** What an earlier run has left to go on from; null: it begins anew. */
  readonly begun: BegunExport | null;
  readonly #file: string;
  readonly #handle: FileHandle;
  /** Its name until it is whole; null: it keeps its own, as it is no plain file or whole already. */
  readonly #partial: string | null;

  private constructor(
    file: string,
    opened: { readonly handle: FileHandle; readonly partial: string | null },
    begun: BegunExport | null,
  ) {
    this.#file = file;
    this.#handle = opened.handle;
    this.#partial = opened.partial;
    this.begun = begun;
  }

  /** @throws CommandError. */
  static async create(file: string): Promise<ExportFile> {
    return onExport(file, async () => {
      const partial = (await isPlace(file)) ? partialOf(file) : null;
      const handle = await open(pathOf(partial ?? file), "w");
      return new ExportFile(file, { handle, partial }, null);
    });
  }

  /** Goes on with what an earlier run has left. @throws CommandError `notFound` where there is nothing. */
  static async resume(file: string): Promise<ExportFile> {
    const partial = partialOf(file);
    return onExport(file, async () => {
      // What standard output was sent to has its own name from the beginning.
      const isNamed = !(await isThere(partial));
      if (isNamed && !(await isThere(file))) throw nothingBegun(file);
      const handle = await open(pathOf(isNamed ? file : partial), "a+");
      try {
        const begun = await readBegun(file, handle);
        if (isNamed && begun.isWhole) return new ExportFile(file, { handle, partial: null }, begun);
        if (isNamed) await rename(pathOf(file), pathOf(partial));
        await handle.truncate(begun.sizeBytes);
        return new ExportFile(file, { handle, partial }, begun);
      } catch (error) {
        await handle.close();
        throw error;
      }
    });
  }

  async write(text: string): Promise<void> {
    await onExport(this.#file, () => this.#handle.appendFile(text));
  }

  /** On the disk, under its name. */
  async complete(): Promise<void> {
    await onExport(this.#file, async () => {
      if (this.#partial === null) return;
      await this.#handle.sync();
      await rename(pathOf(this.#partial), pathOf(this.#file));
    });
  }

  /** Takes away a file that has nothing yet. */
  async discard(): Promise<void> {
    if (this.#partial !== null) await rm(pathOf(this.#partial), { force: true });
  }

  async close(): Promise<void> {
    await this.#handle.close();
  }
}

function partialOf(file: string): string {
  return `${file}.part`;
}

/** Whether a plain file is there, or can be. */
async function isPlace(file: string): Promise<boolean> {
  try {
    const found = await stat(pathOf(file));
    if (found.isDirectory()) throw new CommandError("usage", `${file} is a folder, not a file`);
    return found.isFile();
  } catch (error) {
    if (isAbsence(error)) return true;
    throw error;
  }
}

async function isThere(file: string): Promise<boolean> {
  try {
    await stat(pathOf(file));
    return true;
  } catch (error) {
    if (isAbsence(error)) return false;
    throw error;
  }
}

function nothingBegun(file: string): CommandError {
  return new CommandError("notFound", `there is no export to go on with: no ${file}`, {
    try: ["leave out --resume to begin one"],
  });
}

async function onExport<Result>(file: string, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (isAbsence(error)) throw new CommandError("notFound", `there is no folder ${dirname(file)}`);
    throw fileFailure(file, "written", error);
  }
}
