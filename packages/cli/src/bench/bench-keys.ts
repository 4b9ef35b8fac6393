import type { QuorateClient } from "@quorate/wire/client";

import { deleteInParts } from "../commands/keys/delete-in-parts.ts";
import { CommandError } from "../shell/errors.ts";

/** The keys of a run: numbers behind a prefix, all of the same length. */
export class BenchKeys {
  readonly #prefix: string;
  readonly #digits: number;

  /** @throws CommandError `usage` where `keyBytes` have no room for the numbers below `count`. */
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

  /** @throws CommandError `conditionFalse` where somebody has keys there: they would be deleted. */
  async refuseOthers(client: QuorateClient): Promise<void> {
    const { count } = await client.list({ prefix: this.#prefix }, { countOnly: true });
    if (count === 0) return;
    const shown = JSON.stringify(this.#prefix);
    throw new CommandError("conditionFalse", `there are ${count} keys that begin with ${shown}`, {
      why: ["the keys of a benchmark are deleted at its end"],
      try: ["--prefix other/", `quorate del ${shown} --prefix   (if they are of no use)`],
    });
  }

  async remove(client: QuorateClient): Promise<void> {
    await deleteInParts(client, { prefix: this.#prefix });
  }
}
