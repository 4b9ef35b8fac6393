import assert from "node:assert/strict";
import { QuorateClient, RequestError } from "@quorate/client/lib";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";

const CLIENT_URL = new URL("../../dist/client.js", import.meta.url).href;

/** The members' module. A command that is applied twice leaves its id in the list twice. */
export const STATE_MACHINE = `import { defineStateMachine } from "${CLIENT_URL}";
export default defineStateMachine({ ids: [] })
  .command("append", String, ({ ids }, id) => ids.push(id))
  .query("ids", ({ ids }) => ids);
`;

/** For puts, and as many again for commands. */
const WRITERS = 4;
const VALUE_BYTES = 1024;
/** A read at a chosen member fails with these instead of waiting for an election. */
const ELECTION_CODES: ReadonlySet<string> = new Set([
  "noLeader",
  "notLeader",
  "leadershipLost",
  "notReady",
]);

export interface Counts {
  readonly puts: number;
  readonly commands: number;
}

/** Sends puts and commands, each with an id of its own, and remembers the acknowledged ones. */
export class Workload {
  readonly #endpoints: readonly string[];
  readonly #client: QuorateClient;
  /** The revision of each key. */
  readonly #puts = new Map<string, number>();
  readonly #commands = new Set<string>();
  #nextId = 0;
  #isWriting = false;
  #writers: Promise<void>[] = [];
  #failure: unknown = null;

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
    // The calls in flight outlast a cut, so the client retries them on the recovered members.
    this.#client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_MS });
  }

  get acknowledged(): Counts {
    return { puts: this.#puts.size, commands: this.#commands.size };
  }

  /** Starts writing, and resolves once `count` more of each kind are acknowledged. */
  async start(count: number): Promise<void> {
    const { puts, commands } = this.acknowledged;
    const put = async (key: string): Promise<void> => {
      this.#puts.set(key, (await this.#client.put(key, valueOf(key))).revision);
    };
    const append = async (id: string): Promise<void> => {
      await this.#client.application().apply("append", id);
      this.#commands.add(id);
    };
    this.#isWriting = true;
    this.#writers = [put, append].flatMap((write) =>
      Array.from({ length: WRITERS }, () => this.#repeat(write)),
    );
    const isDone = (): boolean => {
      assert.ifError(this.#failure);
      return this.#puts.size >= puts + count && this.#commands.size >= commands + count;
    };
    await until("acknowledged writes", isDone, 5);
  }

  /** Starts no more calls. */
  pause(): void {
    this.#isWriting = false;
  }

  /** Waits for the calls in flight, which must all succeed. */
  async drain(): Promise<void> {
    await Promise.all(this.#writers);
    assert.ifError(this.#failure);
  }

  /** Abandons the calls in flight. */
  async close(): Promise<void> {
    this.pause();
    await this.#client.close();
    await Promise.all(this.#writers);
  }

  /**
   * How many acknowledged writes a member lacks, by linearizable reads.
   * @throws AssertionError if it has applied a command twice.
   */
  lostAt(endpoint: string): Promise<Counts> {
    const poll = (): Promise<Counts | null> =>
      this.#compare(endpoint).catch((error: unknown) => {
        if (error instanceof RequestError && ELECTION_CODES.has(error.code)) return null;
        throw error;
      });
    return eventually(`a leader at ${endpoint}`, poll, GENEROUS_MS, 50);
  }

  async #compare(endpoint: string): Promise<Counts> {
    // A client that has seen the lost writes would refuse the older state.
    const reader = new QuorateClient({ endpoints: this.#endpoints, timeoutMs: GENEROUS_MS });
    try {
      const lostPuts = new Map(this.#puts);
      for await (const kv of reader.range({ prefix: "id/" }, { endpoint })) {
        const key = kv.keyText();
        if (kv.text() === valueOf(key) && kv.modRevision === lostPuts.get(key)) {
          lostPuts.delete(key);
        }
      }
      const ids = await reader.application().query("ids", undefined, { endpoint });
      assert.ok(Array.isArray(ids));
      const applied = new Set<unknown>(ids);
      assert.equal(ids.length, applied.size, `${endpoint} has applied a command twice`);
      const lostCommands = [...this.#commands].filter((id) => !applied.has(id));
      return { puts: lostPuts.size, commands: lostCommands.length };
    } finally {
      await reader.close();
    }
  }

  async #repeat(write: (id: string) => Promise<void>): Promise<void> {
    try {
      while (this.#isWriting) await write(`id/${this.#nextId++}`);
    } catch (error) {
      this.#failure ??= error;
    }
  }
}

function valueOf(key: string): string {
  return key.padEnd(VALUE_BYTES, ".");
}
