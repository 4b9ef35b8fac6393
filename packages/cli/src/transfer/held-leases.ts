/* Only for a cluster whose upgrade to data format 16 is not finished. Delete it with `ttl-leases.ts`. */
import { LIMITS } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";

/** Counts the leases that an import would take there: one for each second in which keys expire. */
export class HeldLeases {
  readonly #seconds = new Set<number>();

  get #areTooMany(): boolean {
    return this.#seconds.size > LIMITS.leases.value;
  }

  add(expiresAtMs: number): void {
    if (this.#areTooMany || expiresAtMs <= Date.now()) return;
    this.#seconds.add(Math.ceil(expiresAtMs / 1000));
  }

  /**
   * Such an import would fail halfway, and leave no lease for a lock.
   * @throws CommandError `usage`.
   */
  async refuseIfTooMany(storesTimes: () => Promise<boolean>): Promise<void> {
    if (!this.#areTooMany || (await storesTimes())) return;
    const message = `the keys expire at more different times than a store has leases: ${LIMITS.leases.value}`;
    throw new CommandError("usage", message, {
      why: ["below data format 16, keys with a TTL need leases"],
      try: ["quorate finish-upgrade", "round expiresAt to minutes or hours"],
    });
  }
}
