import type { LogIndex, RequestErrorCode, Term } from "@quorate/wire";
import { SequenceMap } from "@quorate/wire";
import type { ChangeResult } from "./commands/kv-result.ts";
import type { HashSums, StateHash } from "./state-hash.ts";

/** Most sessions at a time: a new one ends the one that was idle for longest. */
const SESSIONS_MAX = 10_000;
/** Most responses that one session keeps for repeats. */
export const OUTSTANDING_MAX = 64;

/** Refusals that sessions keep. Their places are in snapshots: new ones come last. */
const REFUSALS: readonly RequestErrorCode[] = [
  "invalid",
  "tooLarge",
  "compacted",
  "futureRevision",
  "keyNotFound",
  "leaseNotFound",
  "leaseExists",
  "leaseTtlTooLarge",
  "tooManyOperations",
  "duplicateKey",
  "overloaded",
  "notUpgraded",
];

const SESSION_MEMBER = 1;
const RESPONSE_MEMBER = 2;

/** One client's session, as it is in the state. */
export interface Session {
  /** Random from level 3 on; before that, the index of the entry that opened it. */
  readonly id: number;
  readonly ttlMs: number;
  /** Index of the last entry that named it. */
  readonly lastActiveIndex: number;
  /** Cluster time of that command. */
  readonly lastActiveMs: number;
  readonly ackedBelow: number;
  readonly responses: Pick<SequenceMap<ChangeResult>, "get" | "size" | "entries">;
}

interface LiveSession extends Session {
  lastActiveIndex: number;
  lastActiveMs: number;
  ackedBelow: number;
  readonly responses: SequenceMap<ChangeResult>;
  /** Its part in the hash; null: it changed since that was made. */
  sums: HashSums | null;
}

/** The moment of a command: what a session's activity is measured by. */
export interface Moment {
  readonly index: number;
  readonly clusterTimeMs: number;
}

/**
 * The clients' sessions (Diss. §6.3): they remember the response to each change until the client
 * has it, so that a change that is in the log twice takes effect once. Everything here follows
 * from the entries alone: time is what leaders wrote into the log.
 */
export class SessionTable {
  /** In the order of activity: the one that was idle for longest comes first. */
  #sessions = new Map<number, LiveSession>();
  readonly #hash: StateHash;
  /** Those that are not in the hash: each put changes a session, and few ask for the hash. */
  readonly #unhashed = new Set<LiveSession>();
  readonly #sessionMember = new Float64Array(6);
  readonly #responseMember = new Float64Array(8);
  /** The one that was active last: most commands are its next ones. */
  #latest: LiveSession | null = null;
  /** No session ends before this; when it has passed, all are looked at. */
  #noneEndsBeforeMs = 0;
  /** Called before a session changes or goes; null while nobody needs it. */
  beforeChange: ((session: Session) => void) | null = null;

  /** @param hash has the sessions after {@link updateHash}. */
  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get count(): number {
    return this.#sessions.size;
  }

  /** Brings the sessions that have changed into the hash. */
  updateHash(): void {
    for (const session of this.#unhashed) {
      session.sums = this.#hash.sumsOf(this.#membersOf(session));
      this.#hash.include(session.sums);
    }
    this.#unhashed.clear();
  }

  /**
   * Sessions by activity. The iterator may be kept while sessions change: those that are active
   * meanwhile come (again) after all that were not.
   */
  byActivity(): IterableIterator<Session> {
    return this.#sessions.values();
  }

  /** Ends the sessions that were idle for longer than their time to live. */
  expire(clusterTimeMs: number): void {
    if (clusterTimeMs <= this.#noneEndsBeforeMs) return;
    let first = Infinity;
    for (const session of this.#sessions.values()) {
      const endMs = session.lastActiveMs + session.ttlMs;
      if (endMs < clusterTimeMs) this.#remove(session);
      else first = Math.min(first, endMs);
    }
    this.#noneEndsBeforeMs = first;
  }

  has(id: number): boolean {
    return this.#sessions.has(id);
  }

  open(id: number, ttlMs: number, { index, clusterTimeMs }: Moment): void {
    if (this.#sessions.size >= SESSIONS_MAX) this.#removeIdlest();
    this.#add({
      id,
      ttlMs,
      lastActiveIndex: index,
      lastActiveMs: clusterTimeMs,
      ackedBelow: 0,
      responses: new SequenceMap(),
      sums: null,
    });
    this.#noneEndsBeforeMs = Math.min(this.#noneEndsBeforeMs, clusterTimeMs + ttlMs);
  }

  /** Notes that a session was active, and drops the responses that its client has. */
  touch(id: number, ackedBelow: number, moment: Moment): Session | null {
    const session = this.#find(id);
    if (session === undefined) return null;
    this.beforeChange?.(session);
    if (session.sums !== null) this.#unhashed.add(session);
    this.#unhash(session);
    session.lastActiveIndex = moment.index;
    session.lastActiveMs = moment.clusterTimeMs;
    this.#dropAcknowledged(session, ackedBelow);
    if (session !== this.#latest) {
      this.#sessions.delete(id);
      this.#sessions.set(id, session);
      this.#latest = session;
    }
    return session;
  }

  /** Keeps the response to a change of a session that was touched for it. */
  keep(id: number, serial: number, response: ChangeResult): void {
    this.#find(id)?.responses.set(serial, response);
  }

  /** Ends a session; returns whether there was one. */
  close(id: number): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined) return false;
    this.#remove(session);
    return true;
  }

  /** Adds a session of a snapshot; false: it is there already, and nothing was done. */
  restore(session: Session): boolean {
    if (this.#sessions.has(session.id)) return false;
    this.#add({ ...session, responses: new SequenceMap(session.responses.entries()), sums: null });
    return true;
  }

  /** All sessions of the snapshot are there: puts them into the order of their activity. */
  finishRestore(): void {
    const sessions = [...this.#sessions.values()];
    sessions.sort((a, b) => a.lastActiveIndex - b.lastActiveIndex);
    this.#sessions = new Map(sessions.map((session) => [session.id, session]));
    this.#latest = sessions.at(-1) ?? null;
  }

  #find(id: number): LiveSession | undefined {
    return this.#latest?.id === id ? this.#latest : this.#sessions.get(id);
  }

  #dropAcknowledged(session: LiveSession, ackedBelow: number): void {
    const { responses, ackedBelow: before } = session;
    if (ackedBelow <= before) return;
    session.ackedBelow = ackedBelow;
    // Mostly it is one more than before.
    if (ackedBelow - before <= responses.size) {
      for (let serial = before; serial < ackedBelow; serial++) responses.delete(serial);
    } else {
      for (const [serial] of responses.entries()) if (serial < ackedBelow) responses.delete(serial);
    }
  }

  #add(session: LiveSession): void {
    this.#sessions.set(session.id, session);
    this.#latest = session;
    this.#unhashed.add(session);
  }

  /**
   * One entry may have named several sessions. A snapshot does not say in which order, so the one with the
   * smallest id goes: on every node the same.
   */
  #removeIdlest(): void {
    let idlest: LiveSession | null = null;
    for (const session of this.#sessions.values()) {
      if (idlest !== null && session.lastActiveIndex !== idlest.lastActiveIndex) break;
      if (idlest === null || session.id < idlest.id) idlest = session;
    }
    if (idlest !== null) this.#remove(idlest);
  }

  #remove(session: LiveSession): void {
    this.beforeChange?.(session);
    this.#sessions.delete(session.id);
    if (session === this.#latest) this.#latest = null;
    this.#unhash(session);
    this.#unhashed.delete(session);
  }

  #unhash(session: LiveSession): void {
    if (session.sums !== null) this.#hash.exclude(session.sums);
    session.sums = null;
  }

  /** A session in the hash: itself, and each of its responses. One holds until the next is taken. */
  *#membersOf(session: Session): Generator<Float64Array> {
    const member = this.#sessionMember;
    member[0] = SESSION_MEMBER;
    member[1] = session.id;
    member[2] = session.ttlMs;
    member[3] = session.ackedBelow;
    member[4] = session.lastActiveIndex;
    member[5] = session.lastActiveMs;
    yield member;
    for (const [serial, response] of session.responses.entries()) {
      yield this.#responseMemberOf(session.id, serial, response);
    }
  }

  #responseMemberOf(id: number, serial: number, response: ChangeResult): Float64Array {
    const { kind, revision, detail, index, term } = responseFields(response);
    const member = this.#responseMember;
    member[0] = RESPONSE_MEMBER;
    member[1] = id;
    member[2] = serial;
    member[3] = kind;
    member[4] = revision;
    member[5] = detail;
    member[6] = index;
    member[7] = term;
    return member;
  }
}

/** A response as numbers, for the hash and for snapshots. */
export interface ResponseFields {
  /**
   * 1 put, 2 deleted, 3 conditionFailed, 4 txn, 5 compacted, 6 leaseGranted, 7 leaseRevoked, 8 refused.
   */
  readonly kind: number;
  readonly revision: number;
  /** Whether it changed something (1, 0), the key's revision, the lease's time, or the refusal. */
  readonly detail: number;
  /** The entry that did it. */
  readonly index: LogIndex;
  readonly term: Term;
}

export function responseFields(response: ChangeResult): ResponseFields {
  const { revision, at } = response;
  switch (response.kind) {
    case "put":
      return { kind: 1, revision, detail: response.created ? 1 : 0, ...at };
    case "deleted":
      return { kind: 2, revision, detail: response.deleted ? 1 : 0, ...at };
    case "conditionFailed":
      return { kind: 3, revision, detail: response.currentRevision, ...at };
    case "txn":
      return { kind: 4, revision, detail: response.hasChanged ? 1 : 0, ...at };
    case "compacted":
      return { kind: 5, revision, detail: 0, ...at };
    case "leaseGranted":
      return { kind: 6, revision, detail: response.ttlMs, ...at };
    case "leaseRevoked":
      return { kind: 7, revision, detail: 0, ...at };
    case "refused":
      return { kind: 8, revision, detail: REFUSALS.indexOf(response.code), ...at };
  }
}

/** The response that has these fields; null: none has. */
export function responseOf(fields: ResponseFields): ChangeResult | null {
  const { kind, revision, detail, index, term } = fields;
  const at = { index, term };
  if (detail > 1 && [1, 2, 4, 5, 7].includes(kind)) return null;
  switch (kind) {
    case 1:
      return { kind: "put", revision, created: detail === 1, at };
    case 2:
      return { kind: "deleted", revision, deleted: detail === 1, at };
    case 3:
      return { kind: "conditionFailed", revision, currentRevision: detail, at };
    case 4:
      return { kind: "txn", revision, hasChanged: detail === 1, at };
    case 5:
      return { kind: "compacted", revision, at };
    case 6:
      return { kind: "leaseGranted", revision, ttlMs: detail, at };
    case 7:
      return { kind: "leaseRevoked", revision, at };
    case 8: {
      const code = REFUSALS[detail];
      return code === undefined ? null : { kind: "refused", revision, code, at };
    }
    default:
      return null;
  }
}
