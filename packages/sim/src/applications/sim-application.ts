import { crc32 } from "node:zlib";
import type { Application, CommandContext } from "@quorate/node/internal/kv/application";

/** What one member did with one command. */
export interface Execution {
  readonly id: string;
  readonly index: number;
  /** It depends on this command and all earlier ones, with their indexes and times. */
  readonly reply: string;
  /** The state had this command already. */
  readonly isRepeat: boolean;
}

/** A journal of commands, so that no command is idempotent. */
export class SimApplication implements Application {
  #ids: string[] = [];
  #checksum = 0;
  readonly #onExecuted: (execution: Execution) => void;

  constructor(onExecuted: (execution: Execution) => void) {
    this.#onExecuted = onExecuted;
  }

  apply(command: Uint8Array, { index, timeMs }: CommandContext): Uint8Array {
    const id = Buffer.from(command).toString();
    const isRepeat = this.#ids.includes(id);
    this.#ids.push(id);
    this.#checksum = crc32(`${id} ${index} ${timeMs}`, this.#checksum);
    const reply = this.hash();
    this.#onExecuted({ id, index, reply, isRepeat });
    return Buffer.from(reply);
  }

  save(): Uint8Array {
    return Buffer.from([this.#checksum, ...this.#ids].join(" "));
  }

  load(state: Uint8Array): void {
    const [checksum, ...ids] = Buffer.from(state).toString().split(" ");
    this.#checksum = Number(checksum);
    this.#ids = ids;
  }

  hash(): string {
    return `${this.#ids.length} commands with checksum ${this.#checksum}`;
  }
}
