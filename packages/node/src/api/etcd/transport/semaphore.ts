/** A share of a {@link Semaphore}, granted or still waiting. */
export interface Permit {
  readonly isGranted: boolean;
  /** Reduces the permit's weight to at most `weight`. */
  shrink(weight: number): void;
  /** Releases the permit, or stops waiting for it. Idempotent. */
  release(): void;
}

interface PermitState extends Permit {
  isGranted: boolean;
  weight: number;
  readonly onGranted: () => void;
}

/** A weighted FIFO semaphore. A weight above its capacity is granted once no other permit is held. */
export class Semaphore {
  readonly #capacity: number;
  readonly #waiting = new Set<PermitState>();
  #used = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /**
   * Requests a permit. If it is granted at once, `isGranted` is true and `onGranted` is never
   * called. Otherwise `onGranted` is called when it is granted.
   */
  acquire(weight: number, onGranted: () => void): Permit {
    const permit: PermitState = {
      isGranted: this.#waiting.size === 0 && this.#fits(weight),
      weight,
      onGranted,
      shrink: (newWeight) => this.#shrink(permit, newWeight),
      release: () => {
        this.#waiting.delete(permit);
        this.#shrink(permit, 0);
      },
    };
    if (permit.isGranted) this.#used += weight;
    else this.#waiting.add(permit);
    return permit;
  }

  #fits(weight: number): boolean {
    return this.#used === 0 || this.#used + weight <= this.#capacity;
  }

  #shrink(permit: PermitState, newWeight: number): void {
    const freed = Math.max(0, permit.weight - newWeight);
    permit.weight -= freed;
    if (permit.isGranted) this.#used -= freed;
    for (const next of this.#waiting) {
      if (!this.#fits(next.weight)) break;
      this.#waiting.delete(next);
      this.#used += next.weight;
      next.isGranted = true;
      // Deferred, because the code that releases a permit may be in the middle of applying a Raft
      // entry.
      queueMicrotask(next.onGranted);
    }
  }
}
