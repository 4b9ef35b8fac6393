import type { Configuration, LogEntry, LogIndex, Origin } from "@quorate/wire";
import { assert } from "./assert.ts";

/**
 * Encodes configurations as log entry data, and decodes them. The codec is injected so that the
 * Raft core does not depend on a serialization format.
 */
export interface ConfigurationCodec {
  encode(configuration: Configuration): Uint8Array;
  /** @throws if `data` is not a configuration, which means that the sender is faulty. */
  decode(data: Uint8Array): Configuration;
}

interface IndexedConfiguration {
  /** Index of its entry; 0 for the bootstrap configuration. */
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/**
 * The state of a {@link ConfigurationLog} as plain data, for saving and reloading.
 * - `base`: the configuration at the start of the log.
 * - `logConfigurations`: the configurations in later entries.
 * - `committedOrigin`: the cluster's origin, if it is known to be committed.
 *
 * The origin is a unique id stored in the configurations. It distinguishes this cluster's data from
 * that of a separately bootstrapped cluster.
 */
export type ConfigurationsImage = readonly [
  base: IndexedConfiguration,
  logConfigurations: IndexedConfiguration[],
  committedOrigin: Origin | null,
];

/**
 * The configurations in the log. A server uses the latest one, committed or not (Raft §6). If that
 * entry is truncated, the previous one takes effect again.
 */
export class ConfigurationLog {
  readonly #codec: ConfigurationCodec;
  #base: IndexedConfiguration;
  #logConfigurations: IndexedConfiguration[] = [];
  /**
   * The cluster's origin. Set when a configuration that contains the origin is followed by another
   * configuration. A leader appends a configuration only after the previous one is committed. So
   * the origin is committed, even if the later configuration is truncated.
   */
  #committedOrigin: Origin | null = null;

  constructor(codec: ConfigurationCodec, base: IndexedConfiguration, entries: readonly LogEntry[]) {
    this.#codec = codec;
    this.#base = base;
    for (const entry of entries) this.onAppended(entry);
  }

  /** The configuration in force. */
  get current(): Configuration {
    return this.#last.configuration;
  }

  /** Index of the current configuration's entry. */
  get currentIndex(): LogIndex {
    return this.#last.index;
  }

  /**
   * The cluster's origin, or null if it is not known to be committed. The origin is committed once
   * a configuration containing it is committed. That is certain if the configuration is at or below
   * `commitIndex`, or was followed by another configuration.
   */
  committedOriginAt(commitIndex: LogIndex): Origin | null {
    return this.at(commitIndex).configuration.origin ?? this.#committedOrigin;
  }

  /** The configuration that was in force once the log reached `index`. */
  at(index: LogIndex): IndexedConfiguration {
    assert(index >= this.#base.index, `no configuration is known at ${index}`);
    return this.#logConfigurations.findLast((entry) => entry.index <= index) ?? this.#base;
  }

  /** The configurations that may be in force in the cluster, given that `index` is committed. */
  possiblyInForceSince(index: LogIndex): Configuration[] {
    const later = this.#logConfigurations.filter((entry) => entry.index > index);
    return [this.at(index), ...later].map(({ configuration }) => configuration);
  }

  /** Call for each entry that is appended to the log. */
  onAppended(entry: LogEntry): void {
    if (entry.kind !== "configuration" || entry.index <= this.#base.index) return;
    const configuration = this.#codec.decode(entry.data);
    this.#committedOrigin ??= this.current.origin ?? null;
    this.#logConfigurations.push({ index: entry.index, configuration });
  }

  /** False for a configuration entry that cannot be decoded. */
  canDecode(entry: LogEntry): boolean {
    if (entry.kind !== "configuration") return true;
    try {
      this.#codec.decode(entry.data);
      return true;
    } catch {
      return false;
    }
  }

  /** Whether `configuration` can be encoded and decoded again. */
  isEncodable(configuration: Configuration): boolean {
    try {
      this.#codec.decode(this.#codec.encode(configuration));
      return true;
    } catch {
      return false;
    }
  }

  /** The data of an entry for `configuration`. */
  encode(configuration: Configuration): Uint8Array {
    return this.#codec.encode(configuration);
  }

  /** The log was truncated from `index` onwards. */
  truncateFrom(index: LogIndex): void {
    this.#logConfigurations = this.#logConfigurations.filter((entry) => entry.index < index);
  }

  /**
   * Drops the configurations up to `lastIncludedIndex`, which a snapshot now covers. `base` is the
   * configuration stored in that snapshot.
   */
  rebaseOnSnapshot(base: IndexedConfiguration, lastIncludedIndex: LogIndex): void {
    this.#base = base;
    this.#logConfigurations = this.#logConfigurations.filter(
      (entry) => entry.index > lastIncludedIndex,
    );
  }

  image(): ConfigurationsImage {
    return [this.#base, this.#logConfigurations, this.#committedOrigin];
  }

  load(image: ConfigurationsImage): void {
    [this.#base, this.#logConfigurations, this.#committedOrigin] = image;
  }

  get #last(): IndexedConfiguration {
    return this.#logConfigurations.at(-1) ?? this.#base;
  }
}
