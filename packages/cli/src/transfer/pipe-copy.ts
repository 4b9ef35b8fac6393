import { randomUUID } from "node:crypto";
import { createReadStream, openSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import type { Input } from "../input/input-file.ts";
import { CommandError } from "../shell/errors.ts";
import { PRIVATE_MODE } from "../shell/private-file.ts";

/** Lets a pipe be read twice. The copy has no name, so not even a crash leaves it on the disk. */
export class PipeCopy {
  readonly #descriptor = withAdvice(() => {
    const path = join(tmpdir(), `quorate-import-${randomUUID()}`);
    const descriptor = openSync(path, "wx+", PRIVATE_MODE);
    unlinkSync(path);
    return descriptor;
  });

  async *record(pipe: Input): Input {
    for await (const chunk of pipe) {
      withAdvice(() => writeFileSync(this.#descriptor, chunk));
      yield chunk;
    }
  }

  /** The copy is gone once this stream ends. */
  replay(): NodeJS.ReadableStream {
    return createReadStream("", { fd: this.#descriptor, start: 0 });
  }
}

function withAdvice<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    throw new CommandError("failed", `cannot keep a copy of the input in ${tmpdir()}`, {
      why: [(cause as Error).message, "a pipe is validated in full first, so nothing was written"],
      try: ["set TMPDIR to a folder with enough space, or import a file"],
      cause,
    });
  }
}
