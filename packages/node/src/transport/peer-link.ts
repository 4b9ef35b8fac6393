import type { Hello, HelloRefused, NodeId, RaftMessage } from "@quorate/wire";
import type { Connection, ConnectionErrorKind, Dialing, NetworkStack } from "@quorate/wire/net";
import { ConnectionError, dial } from "@quorate/wire/net";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import { DialRounds } from "./dial-rounds.ts";
import type { PeerStart } from "./peer-admission.ts";
import { PeerOutbox } from "./peer-outbox.ts";
import type { PeerPlaces } from "./peer-places.ts";
import { isSameServer } from "./same-server.ts";

/** How a {@link PeerLink} dials, waits and gives up. Durations in milliseconds, sizes in bytes. */
export interface PeerLinkLimits {
  readonly connectTimeoutMs: number;
  readonly backoffMinMs: number;
  readonly backoffMaxMs: number;
  /** A ping at this interval shows the round trip; silence for `silenceMs` ends the connection. */
  readonly pingIntervalMs: number;
  readonly silenceMs: number;
  /**
   * After a refusal that only a person can lift; and while connected elsewhere, between two looks
   * whether the peer answers where the members expect it.
   */
  readonly refusedPauseMs: number;
  /** For so long a member that was removed stays connected, to be told that it was. */
  readonly farewellMs: number;
  /** What waits for the peer at most; messages beyond are dropped. */
  readonly queueMaxBytes: number;
}

/** What a {@link PeerLink} tells its transport. */
export interface PeerLinkEvents {
  /** `connection` carries this node's messages from now on. */
  onConnected(connection: Connection): void;
  /** `refused`: nobody listens there any more. Told once for each loss, then once when refused. */
  onDown(refused: boolean): void;
  /** The peer was looked for wherever it may be, and not met. Told each time. */
  onMissed(): void;
  /** A dial failed without a refusal, in a way that it has not since the last connection. */
  onUnreachable(error: ConnectionError): void;
  /**
   * The peer does not want this node, or `byPeer` is false: this node wants nothing of the peer. Told
   * once until something else happens.
   */
  onRefused(refusal: HelloRefused, byPeer: boolean): void;
}

/** What is lost on a line that was cut, so that a failure can be tried out. */
export interface LostDirections {
  readonly sending: boolean;
  readonly receiving: boolean;
}

export interface PeerLinkOptions {
  /** Of the line to the peer, now. */
  readonly lost: () => LostDirections;
  readonly peer: NodeId;
  /** Shared by all links to the peer. */
  readonly places: PeerPlaces;
  /** What this node says first, each time. */
  readonly hello: () => Hello;
  /** How the peer was let in last; null: it has not called. */
  readonly start: () => PeerStart | null;
  /** Why nothing may be sent to whoever answered, or null. */
  readonly judge: (answer: Hello) => HelloRefused | null;
  readonly limits: PeerLinkLimits;
  readonly clock: Clock;
  readonly random: Random;
  readonly events: PeerLinkEvents;
  readonly stack: NetworkStack;
}

/** Dials after a loss that go without a pause: a dying process may accept once more before it is gone. */
const QUICK_REDIALS = 3;

/** Messages that wait for a connection: as many as a snapshot transfer has in flight. */
const HELD_MAX = 2;

/** Distinct dial failures that are remembered as reported. */
const REPORTED_MAX = 16;

/**
 * The connection that carries this node's messages to one peer. It is dialed for ever: at once
 * after a loss, then with pauses that double and are drawn at random, so that a cluster's nodes
 * do not knock in step. Before each pause every place is tried where the peer may be. A connection
 * that works is never given up for an address: the link moves when the peer has answered there.
 */
export class PeerLink {
  readonly #options: PeerLinkOptions;
  #connection: Connection | null = null;
  /** With a connection: a look at the place where the members expect the peer. */
  #attempt: Dialing | null = null;
  #pause: Timer | null = null;
  readonly #rounds: DialRounds;
  #quickRedials = 0;
  /** The peer was connected, and does not know yet that it is so again. */
  #isGreetingAgain = false;
  /** The connection was lost, and the peer has not been found refusing or alive since. */
  #lossOpen = false;
  /** The newest answer of the peer, where it was a refusal. */
  #refusal: HelloRefused | null = null;
  /** The last one that was this node's, of whoever answered. */
  #ownRefusal: HelloRefused | null = null;
  /** What waits for the attempt in progress. */
  #held: RaftMessage[] = [];
  readonly #outbox = new PeerOutbox();
  readonly #reported = new Set<string>();
  #isOpen = false;

  constructor(options: PeerLinkOptions) {
    this.#options = options;
    this.#rounds = new DialRounds(options.limits, options.random);
  }

  get isConnected(): boolean {
    return this.#connection !== null;
  }

  get connection(): Connection | null {
    return this.#connection;
  }

  /** Where it is connected, as `host:port`; null: it is not. */
  get address(): string | null {
    return this.#connection?.remoteAddress ?? null;
  }

  /** What the peer said first on the connection that there is now, or null. */
  get answer(): Hello | null {
    return this.#connection?.remoteHello ?? null;
  }

  /** Whether bulk data is on its way, or waits for the connection that is being made. */
  get isDelivering(): boolean {
    return this.#connection?.isDelivering ?? this.#held.length > 0;
  }

  get roundTripMs(): number | null {
    return this.#connection?.roundTripMs ?? null;
  }

  start(): void {
    this.#isOpen = true;
    this.#dial();
  }

  /** The peer showed a sign of life: an attempt that waits for its turn is made now. */
  wake(): void {
    if (this.#pause === null) return;
    this.#rounds.restart();
    this.dialNow();
  }

  /** The peer may be elsewhere than was thought: what goes on is given up for another attempt. */
  dialNow(): void {
    this.#stopTrying();
    this.#dial();
  }

  /**
   * Says its hello once more, because there is more to say. Nobody is told: what is lost meanwhile is
   * sent again.
   */
  greetAgain(): void {
    const connection = this.#connection;
    if (connection === null && this.#attempt === null) return;
    this.#connection = null;
    this.#isGreetingAgain ||= connection !== null;
    connection?.close();
    this.dialNow();
  }

  /**
   * The peer was let in, and `isNewPlace`: it named one where nobody has looked. A connection to an
   * earlier process of it leads nowhere.
   */
  met(isNewPlace: boolean): void {
    const connection = this.#connection;
    if (connection === null && isNewPlace) this.dialNow();
    else if (connection === null || this.#isPeer(connection)) this.wake();
    else connection.destroy(outlived(connection, "closed"));
  }

  /** Why the peer does not want this node; null: it does, as far as is known. */
  get refusal(): HelloRefused | null {
    return this.#refusal;
  }

  /** As {@link send}, but the newest messages wait for the connection: it was opened to carry them. */
  sendFirst(message: RaftMessage): void {
    if (this.#connection === null) this.#held = [...this.#held, message].slice(-HELD_MAX);
    else this.send(message);
  }

  /** Dropped where there is no connection or its queue is full: Raft sends again. */
  send(message: RaftMessage): void {
    const connection = this.#connection;
    if (connection === null) return;
    if (connection.queuedBytes > this.#options.limits.queueMaxBytes) return;
    this.#outbox.send(connection, message);
  }

  flush(): void {
    this.#connection?.flush();
  }

  lose(lost: LostDirections): void {
    this.#connection?.lose(lost);
  }

  /** The answer to its hello is judged by `judge` once more. */
  recheck(judge: (answer: Hello) => HelloRefused | null): void {
    const connection = this.#connection;
    if (connection === null || judge(connection.remoteHello) === null) return;
    connection.destroy(
      new ConnectionError("closed", connection.remoteAddress, {
        message: `${this.#options.peer} turned out to be of another history`,
      }),
    );
  }

  close(): void {
    this.#isOpen = false;
    this.#stopTrying();
    this.#connection?.close();
    this.#connection = null;
  }

  #stopTrying(): void {
    this.#pause?.cancel();
    this.#pause = null;
    const attempt = this.#attempt;
    this.#attempt = null;
    attempt?.cancel();
  }

  #dial(): void {
    if (!this.#isOpen) return;
    const { hello, limits, stack, places } = this.#options;
    const address = this.#connection === null ? places.next : places.wanted;
    if (address === null || address === this.address) return;
    if (this.#isCut()) {
      this.#redialAfter(limits.connectTimeoutMs);
      return;
    }
    let own: Connection | null = null;
    const attempt = dial({
      address,
      hello: hello(),
      connectTimeoutMs: limits.connectTimeoutMs,
      keepAlive: { intervalMs: limits.pingIntervalMs, silenceMs: limits.silenceMs },
      // A slow peer loses messages here (`send`), not its connection.
      queueMaxBytes: Infinity,
      handlers: {
        // A peer answers on the connection that it dialed: nothing is expected on this one.
        onMessage: () => undefined,
        onBatchEnd: () => undefined,
        onClose: () => {
          if (own !== null && own === this.#connection) this.#lost();
        },
      },
      stack,
    });
    this.#attempt = attempt;
    attempt.connected.then(
      (connection) => {
        own = connection;
        if (this.#attempt === attempt) this.#connected(connection);
        else connection.close();
      },
      (error: unknown) => {
        if (!(error instanceof ConnectionError)) throw error;
        if (this.#attempt === attempt) this.#failed(error, address);
      },
    );
  }

  #connected(connection: Connection): void {
    const { places, lost, events, limits, judge } = this.#options;
    const refusal = judge(connection.remoteHello);
    if (refusal !== null) {
      connection.close();
      this.#ownRefusal = refusal;
      this.#failed(unwanted(connection, refusal), connection.remoteAddress);
      return;
    }
    if (!this.#isPeer(connection)) {
      connection.close();
      this.#failed(outlived(connection, "protocol"), connection.remoteAddress);
      return;
    }
    const before = this.#connection;
    this.#attempt = null;
    this.#connection = connection;
    // The peer ignores what is still on its way there: Raft sends it again.
    before?.close();
    connection.lose(lost());
    places.meet(connection.remoteAddress);
    this.#rounds.restart();
    this.#lossOpen = false;
    this.#refusal = null;
    this.#reported.clear();
    if (!this.#isGreetingAgain) events.onConnected(connection);
    this.#isGreetingAgain = false;
    for (const message of this.#held.splice(0)) this.send(message);
    if (places.wanted !== this.address) this.#redialAfter(limits.refusedPauseMs);
  }

  #lost(): void {
    this.#connection = null;
    this.#lossOpen = true;
    this.#quickRedials = 0;
    this.#options.events.onDown(false);
    this.dialNow();
  }

  #failed(error: ConnectionError, address: string): void {
    const { limits, places, events } = this.#options;
    this.#attempt = null;
    if (this.#isGreetingAgain) {
      this.#isGreetingAgain = false;
      this.#lossOpen = true;
      events.onDown(false);
    }
    if (this.#connection !== null) {
      this.#redialAfter(limits.refusedPauseMs);
      return;
    }
    if (error.kind === "refused" && this.#lossOpen && places.isHome(address)) {
      this.#lossOpen = false;
      events.onDown(true);
    }
    const isDying = this.#lossOpen && (error.kind === "reset" || error.kind === "closed");
    if (isDying && this.#quickRedials < QUICK_REDIALS) {
      this.#quickRedials += 1;
      this.#redialAfter(1);
      return;
    }
    this.#report(error);
    this.#rounds.failed(error.refusal);
    if (!places.miss(address)) {
      this.#dial();
      return;
    }
    const { pauseMs, refusal } = this.#rounds.end();
    this.#noteRefusal(refusal);
    this.#held = [];
    events.onMissed();
    this.#redialAfter(pauseMs);
  }

  #report(error: ConnectionError): void {
    if (error.refusal !== null || this.#reported.has(error.message)) return;
    if (this.#reported.size >= REPORTED_MAX) this.#reported.clear();
    this.#reported.add(error.message);
    this.#options.events.onUnreachable(error);
  }

  /** Not an earlier process of the peer, or a copy. */
  #isPeer({ remoteHello }: Connection): boolean {
    return isSameServer(remoteHello, this.#options.start());
  }

  /** A cut line carries no answer: an attempt on it only takes its time. */
  #isCut(): boolean {
    const { sending, receiving } = this.#options.lost();
    return sending || receiving;
  }

  #redialAfter(delayMs: number): void {
    this.#pause = this.#options.clock.after(delayMs, () => {
      this.#pause = null;
      this.#dial();
    });
  }

  #noteRefusal(refusal: HelloRefused | null): void {
    if (refusal === null) return;
    const before = this.#refusal;
    this.#refusal = refusal;
    if (before?.code !== refusal.code || before.message !== refusal.message) {
      this.#options.events.onRefused(refusal, refusal !== this.#ownRefusal);
    }
  }
}

/** This node wants nothing of whoever answered. */
function unwanted({ remoteAddress }: Connection, refusal: HelloRefused): ConnectionError {
  const { message } = refusal;
  return new ConnectionError("helloRefused", remoteAddress, { message, refusal });
}

/** Its process is gone, or it is a copy: the peer itself calls from another. */
function outlived({ remoteAddress }: Connection, kind: ConnectionErrorKind): ConnectionError {
  const message = "an earlier process of the peer, or a copy, answers there";
  return new ConnectionError(kind, remoteAddress, { message });
}
