import { ADMIN_AUTHOR_NAME } from "@quorate/wire";
import type { AccessState } from "../access/access-state.ts";
import type { Rights } from "../access/rights.ts";
import { AUTHOR_NUMBER_MAX } from "../primitives/stamp.ts";

export const NO_AUTHOR = 0;
const ADMIN_AUTHOR = 1;

/**
 * The most user names that {@link Authors} holds. This is several times the maximum number of
 * users, so a full table always contains a deleted user that can be evicted.
 */
export const AUTHOR_TABLE_CAPACITY = 4096;

/**
 * Assigns a number to each user who has written a key, so that a version of a key stores a number
 * instead of a name. A deleted user's name is kept until the table is full. Numbers are never
 * reused, so a version is never attributed to the wrong user.
 */
export class Authors {
  readonly #names = new Map<number, string>();
  readonly #numbers = new Map<string, number>();
  #lastNumber = ADMIN_AUTHOR;

  /** The highest number so far. */
  get lastNumber(): number {
    return this.#lastNumber;
  }

  /** Returns a copy of the table, sorted by author number. */
  list(): [author: number, name: string][] {
    return [...this.#names];
  }

  nameOf(author: number): string | null {
    return author === ADMIN_AUTHOR ? ADMIN_AUTHOR_NAME : (this.#names.get(author) ?? null);
  }

  /** Returns the user's number, and assigns one if the user has none yet. */
  numberOf({ name }: Pick<Rights, "name">, users: Pick<AccessState, "hasUser">): number {
    if (name === null) return ADMIN_AUTHOR;
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    if (this.#lastNumber === AUTHOR_NUMBER_MAX) return NO_AUTHOR;
    if (this.#names.size >= AUTHOR_TABLE_CAPACITY) this.#evictDeletedUser(users);
    this.add(this.#lastNumber + 1, name);
    return this.#lastNumber;
  }

  /** Adds a name to the table. `author` must be higher than every number so far. */
  add(author: number, name: string): void {
    this.#names.set(author, name);
    this.#numbers.set(name, author);
    this.#lastNumber = author;
  }

  #evictDeletedUser(users: Pick<AccessState, "hasUser">): void {
    for (const [author, name] of this.#names) {
      if (users.hasUser(name)) continue;
      this.#names.delete(author);
      this.#numbers.delete(name);
      return;
    }
  }
}
