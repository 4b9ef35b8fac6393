import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { eventually, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import type { Application, NodeOptions, RunningNode } from "../../src/embedding/index.ts";
import { startNode } from "../../src/embedding/index.ts";

/** Settings under which a few large commands cause a snapshot and cut the log. */
export const FREQUENT_SNAPSHOTS = { "snapshot-log-bytes": 4096, "trailing-entries": 1 };
export const LONG_TIMEOUT = { timeoutMs: 30_000 };

/** Counts commands. It keeps, replies with and saves one and the same buffer. */
export class Counter implements Application {
  readonly #state = new Uint32Array(1);

  get count(): number {
    return this.#state[0] ?? 0;
  }

  apply(_command: Uint8Array): Uint8Array {
    this.#state[0] = this.count + 1;
    return new Uint8Array(this.#state.buffer);
  }

  save(): Uint8Array {
    return new Uint8Array(this.#state.buffer);
  }

  load(state: Uint8Array): void {
    this.#state.set(new Uint32Array(state.buffer));
  }
}

export interface Member extends RunningNode {
  readonly counter: Counter;
  /** Resolves with what `onFailure` was called with. */
  readonly failed: Promise<Error>;
}

type MemberOptions = Partial<Omit<NodeOptions, "application">> & { readonly counter?: Counter };

/** Embedded nodes of one test: founders a, b, c… and one spare address. All stop with the test. */
export class EmbeddedMembers {
  readonly folder: string = mkdtempSync(join(tmpdir(), "quorate-embedded-"));
  readonly founders: Readonly<Record<string, string>>;
  readonly spareAddress: string;
  readonly #started: RunningNode[] = [];
  readonly #bootstrapped = new Set<string>();

  private constructor([spare = "", ...addresses]: readonly string[]) {
    this.spareAddress = spare;
    this.founders = Object.fromEntries(addresses.map((address, at) => ["abc".charAt(at), address]));
  }

  static async prepare(t: TestContext, size: 1 | 2 | 3): Promise<EmbeddedMembers> {
    const ports = await freePorts(size + 1);
    const members = new EmbeddedMembers(ports.map((port) => `127.0.0.1:${port}`));
    t.after(async () => {
      await Promise.all(members.#started.map((node) => node.stop()));
      rmSync(members.folder, { recursive: true, force: true });
    });
    return members;
  }

  async start(id: string, given: MemberOptions = {}, start = startNode): Promise<Member> {
    const { counter = new Counter(), ...options } = given;
    const { promise: failed, resolve: onFailure } = Promise.withResolvers<Error>();
    const joins =
      (options.join ?? options.restoreFrom ?? options.settings?.["auto-join"]) !== undefined;
    const node = await start({
      id,
      bootstrap: !joins && !this.#bootstrapped.has(id),
      members: this.founders,
      dataDirectory: join(this.folder, id),
      application: counter,
      onFailure,
      ...options,
    });
    this.#started.push(node);
    this.#bootstrapped.add(id);
    return Object.assign(node, { counter, failed });
  }

  /** Starts a, b and c, and waits until each has applied a first command and knows the others. */
  async startThree(
    optionsOf: (id: string) => MemberOptions = () => ({}),
  ): Promise<[Member, Member, Member]> {
    const start = (id: string): Promise<Member> => this.start(id, optionsOf(id));
    const nodes = await Promise.all([start("a"), start("b"), start("c")]);
    await send(nodes[0], 1);
    await assertCounts(nodes, 1);
    // A commit needs no link between the followers, but only a handshake puts a peer on record.
    await until("all members to be connected", () =>
      nodes.every((node) => node.status().peers.every(({ connected }) => connected)),
    );
    return nodes;
  }

  wipe(id: string): void {
    rmSync(join(this.folder, id), { recursive: true });
  }
}

/** Sends commands one after the other. */
export async function send({ client }: RunningNode, count: number, bytes = 0): Promise<void> {
  // Older releases do not retry a command when its leader goes, so first find one that commits.
  await client.leases(LONG_TIMEOUT);
  for (let sent = 0; sent < count; sent += 1) {
    await client.apply(new Uint8Array(bytes), LONG_TIMEOUT);
  }
}

export async function assertCounts(nodes: readonly Member[], count: number): Promise<void> {
  for (const node of nodes) {
    await node.caughtUp();
    assert.equal(node.counter.count, count, node.id);
  }
}

/** Waits until the voters that `node` knows to be committed are exactly `ids`. */
export async function waitForVoters(node: RunningNode, ids: string): Promise<void> {
  await eventually(`the voters to be ${ids}`, () => {
    const { members, configurationIndex, commitIndex } = node.status();
    const names = members.map(({ id, role, incoming }) =>
      role === "voter" && incoming !== true ? id : "?",
    );
    return names.join(" ") === ids && configurationIndex <= commitIndex ? true : null;
  });
}
