import { CancellableIterator } from "../runtime/loop-stream.ts";
import { setInspectView } from "../runtime/printable.ts";
import type { StoredRecord } from "../values/stored-record.ts";
import type { ClientDependencies } from "../locks/holder.ts";
import { LiveMirror } from "./mirror.ts";
import type { Mirror, MirrorEntry, MirrorOptions } from "./mirror-types.ts";
import { servicePrefix } from "./registration.ts";
import { shallowFrozenCopy } from "./read-only.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/** A registered instance of a service. */
export interface ServiceInstance<Value = string> {
  readonly id: string;
  readonly value: Value;
  readonly record: StoredRecord;
}

/**
 * The instances of a service, kept current by a {@link Mirror} (a local copy of the service's keys,
 * updated by a watch). A `for await` loop over this object gets the current list, and then a new
 * list whenever an instance joins, leaves or changes its value. A slow loop skips to the latest
 * list.
 */
export interface Discovery<Value = string>
  extends
    Pick<
      Mirror<Value>,
      "revision" | "state" | "ageMs" | "error" | "invalidEntries" | "waitFor" | "close"
    >,
    AsyncIterable<readonly ServiceInstance<Value>[]>,
    AsyncDisposable {
  /**
   * The instances, sorted by id. Instances with invalid values are left out, unless `onInvalid`
   * has kept an earlier value. While the client is disconnected, this is the last known list.
   */
  readonly instances: readonly ServiceInstance<Value>[];
}

/** Resolves when the instances are loaded. */
export async function discover<Value>(
  deps: ClientDependencies,
  service: string,
  options: OrDefault<MirrorOptions<Value>>,
): Promise<Discovery<Value>> {
  const prefix = servicePrefix(service);
  const mirror = new LiveMirror<Value>(deps, { prefix }, options, (record) => record.text());
  return createDiscovery(await mirror.start(), prefix);
}

function createDiscovery<Value>(mirror: Mirror<Value>, prefix: string): Discovery<Value> {
  let cachedEntries: readonly MirrorEntry<Value>[] | null = null;
  let cachedInstances: readonly ServiceInstance<Value>[] = [];
  const currentInstances = (): readonly ServiceInstance<Value>[] => {
    if (cachedEntries === mirror.entries()) return cachedInstances;
    cachedEntries = mirror.entries();
    cachedInstances = Object.freeze(
      cachedEntries.map(({ key, value, record }) =>
        shallowFrozenCopy({ id: key.slice(prefix.length), value, record }),
      ),
    );
    return cachedInstances;
  };
  const discovery: Discovery<Value> = {
    get instances() {
      return currentInstances();
    },
    get revision() {
      return mirror.revision;
    },
    get state() {
      return mirror.state;
    },
    get ageMs() {
      return mirror.ageMs;
    },
    get error() {
      return mirror.error;
    },
    invalidEntries: () => mirror.invalidEntries(),
    waitFor: (revision, options) => mirror.waitFor(revision, options),
    close: () => mirror.close(),
    [Symbol.asyncDispose]: () => mirror.close(),
    [Symbol.asyncIterator]: () => new InstanceListStream(mirror, currentInstances),
  };
  return setInspectView(discovery, () => {
    const { state, ageMs, revision, error } = mirror;
    const shown = currentInstances().map(({ id, value }) => ({ id, value }));
    return { state, ageMs, revision, error, instances: shown };
  });
}

class InstanceListStream<Value> extends CancellableIterator<readonly ServiceInstance<Value>[]> {
  readonly #mirror: Mirror<Value>;
  readonly #currentInstances: () => readonly ServiceInstance<Value>[];

  constructor(mirror: Mirror<Value>, currentInstances: () => readonly ServiceInstance<Value>[]) {
    super(null);
    this.#mirror = mirror;
    this.#currentInstances = currentInstances;
  }

  protected override async *read(
    signal: AbortSignal,
  ): AsyncGenerator<readonly ServiceInstance<Value>[], undefined> {
    const changes = this.#mirror.changes({ signal });
    let previousInstances: readonly ServiceInstance<Value>[] | null = null;
    do {
      const instances = this.#currentInstances();
      // An instance that only moves to a new lease does not count as a change.
      if (previousInstances === null || !areSameInstances(previousInstances, instances)) {
        yield instances;
      }
      previousInstances = instances;
    } while ((await changes.next()).done !== true);
  }
}

function areSameInstances(a: readonly ServiceInstance<unknown>[], b: typeof a): boolean {
  const matchesInstanceAt = ({ id, record }: ServiceInstance<unknown>, at: number): boolean =>
    id === b[at]?.id && Buffer.compare(record.value, b[at].record.value) === 0;
  return a.length === b.length && a.every(matchesInstanceAt);
}
