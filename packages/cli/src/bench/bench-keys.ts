import type { QuorateClient } from "@quorate/client/lib";

import { deleteInParts } from "../keys/delete-in-parts.ts";
import { CommandError } from "../shell/errors.ts";

/** The keys of a run: a prefix followed by a zero-padded number. */
export class BenchKeys {
  readonly #prefix: string;
  readonly #digits: number;

  /** @throws CommandError `usage` if `keyBytes` is too small for `count` distinct keys. */
  constructor(prefix: string, keyBytes: number, count: number) {
    this.#prefix = prefix;
    this.#digits = keyBytes - Buffer.byteLength(prefix);
    const needed = String(Math.max(0, count - 1)).length;
    if (this.#digits >= needed) return;
    const leastBytes = Buffer.byteLength(prefix) + needed;
    throw new CommandError("usage", `keys of ${keyBytes} bytes are too short for ${count} keys`, {
      try: [`--key-size ${leastBytes}`],
    });
  }

  at(number: number): string {
    return this.#prefix + String(number).padStart(this.#digits, "0");
  }

  /**
   * @throws CommandError `conditionFalse` if keys exist under the prefix: the run would delete
   *   them.
   */
  async refuseOthers(client: QuorateClient): Promise<void> {
    const { count } = await client.list({ prefix: this.#prefix }, { countOnly: true });
    if (count === 0) return;
    const shown = JSON.stringify(this.#prefix);
    throw new CommandError(
      "conditionFalse",
      `there are already ${count} keys that begin with ${shown}`,
      {
        why: ["a benchmark deletes every key under its prefix when it finishes"],
        try: ["--prefix other/", `quorate del ${shown} --prefix   (if you do not need them)`],
      },
    );
  }

  async remove(client: QuorateClient): Promise<void> {
    await deleteInParts(client, { prefix: this.#prefix });
  }
}
