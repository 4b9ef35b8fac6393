import type { FailureCause } from "@quorate/wire";

/** Fails a command for a cause that is not a bug of its handler, and that can pass. */
export class ObstacleError extends RangeError {
  readonly #obstacle: FailureCause;

  constructor(obstacle: "stateFull", message: string) {
    super(message);
    this.#obstacle = obstacle;
  }

  /** A handler can throw anything, such as a closed view of the state, which `instanceof` would read. */
  static causeOf(thrown: unknown): FailureCause | null {
    const isObstacle = typeof thrown === "object" && thrown !== null && #obstacle in thrown;
    return isObstacle ? thrown.#obstacle : null;
  }
}
