import type { ClusterId, Hello, HelloRefused, LogIndex, NodeId, OriginId } from "@quorate/wire";
import { PROTOCOL_VERSION } from "@quorate/wire";
import type { Acquaintances } from "./acquaintances.ts";
import type { OwnHistory } from "./same-history.ts";
import { refuseHistory } from "./same-history.ts";

/** The start of a data directory that a peer was last let in with. */
export interface PeerStart {
  readonly incarnation: string;
  readonly bootNumber: number;
  readonly bootId: string;
}

/** The members as a node knows them, for telling who may call it. */
export interface KnownMembers extends Omit<OwnHistory, "clusterId" | "nodeId" | "joined"> {
  readonly configurationIndex: LogIndex;
}

/** The node that answers hellos, and the peers that it knows. */
export interface AdmissionRules {
  readonly clusterId: ClusterId;
  readonly nodeId: NodeId;
  members(): KnownMembers;
  /**
   * Null: it was never let in. What is remembered under the name of this node itself is the history that
   * it joined: its origin in the place of an incarnation.
   */
  peerStart(id: NodeId): PeerStart | null;
  /** Whom this node knows, while its cluster begins; null: it does not any more. */
  acquaintances(): Acquaintances | null;
  /** Fulfilled once it is durable: only then may the peer be answered. */
  rememberPeer(id: NodeId, start: PeerStart): Promise<void>;
}

/**
 * Checks the first frame of every connection: that it was meant for this cluster and node, and
 * that a peer is a member with the data directory that it has always had. A wiped, restored or
 * copied directory under an old name could vote twice in a term (Diss. §3.8): each start of a
 * directory has a number, and a peer with a smaller one than before has forgotten something.
 */
export class Admission {
  readonly #rules: AdmissionRules;
  /** Let in, once that is durable: what is asked meanwhile is judged by it. */
  readonly #pending = new Map<NodeId, PendingStart>();

  constructor(rules: AdmissionRules) {
    this.#rules = rules;
  }

  /** Why `hello` is refused, or null: it is welcome, and what it says of a peer is durable. */
  check(hello: Hello): HelloRefused | null | Promise<null> {
    const refusal = this.#checkTarget(hello);
    if (refusal !== null || hello.role !== "peer") return refusal;
    const answer = this.#checkMember(hello) ?? this.#checkStart(hello);
    if (answer === null || answer instanceof Promise) this.#rules.acquaintances()?.learn(hello);
    return answer;
  }

  /**
   * The origin of the history that this node joined. Its first entries may be from before that was in the
   * log: by them alone nobody could tell it from a server with data of its own. Null: it began with others.
   */
  get joined(): OriginId | null {
    return this.#lastStartOf(this.#rules.nodeId)?.incarnation ?? null;
  }

  /** The log is empty, and the peer that called with this hello sends the first entries. */
  join({ origin, bootId }: Hello): void {
    if (origin === undefined) return;
    void this.#remember(this.#rules.nodeId, { incarnation: origin, bootNumber: 0, bootId });
  }

  /**
   * Why nothing may be sent to the node that answered a call of this one with `hello`, or null. It
   * checks this node in the same way; but a release that cannot would let it in.
   */
  checkAnswer(hello: Hello): HelloRefused | null {
    const refusal = this.#checkHistory(hello);
    if (refusal === null) this.#rules.acquaintances()?.learn(hello);
    return refusal;
  }

  #checkTarget(hello: Hello): HelloRefused | null {
    const { clusterId, nodeId } = this.#rules;
    if (hello.protocolVersion !== PROTOCOL_VERSION) {
      return refuse(
        "protocolVersion",
        `${nodeId} speaks protocol version ${PROTOCOL_VERSION}, not ${hello.protocolVersion}`,
        "run the same release of Quorate on both sides",
      );
    }
    if (hello.clusterId !== clusterId && (hello.clusterId !== null || hello.role === "peer")) {
      return refuse(
        "wrongCluster",
        `${nodeId} belongs to cluster ${clusterId}, not ${hello.clusterId ?? "none"}`,
        `use an address of the other cluster, or the cluster id ${clusterId}`,
      );
    }
    if (hello.to !== nodeId && (hello.to !== null || hello.role === "peer")) {
      return refuse(
        "wrongNode",
        `this is ${nodeId}, not ${hello.to ?? "anyone"}`,
        `correct the address of ${hello.to ?? nodeId} in the initial cluster`,
      );
    }
    return null;
  }

  /**
   * As {@link checkAnswer}, for an open connection. A peer that connected without entries may have
   * some now.
   */
  checkAgain(hello: Hello): HelloRefused | null {
    return this.#checkHistory({ ...hello, isEmpty: false });
  }

  #checkHistory(hello: Hello): HelloRefused | null {
    const { clusterId, nodeId } = this.#rules;
    const before = this.#rules.peerStart(hello.from);
    const wasLetIn = before !== null && before.incarnation === hello.incarnation;
    const own = { clusterId, nodeId, joined: this.joined, ...this.#rules.members() };
    return this.#rules.acquaintances()?.refuse(hello) ?? refuseHistory(own, hello, wasLetIn);
  }

  #checkMember(hello: Hello): HelloRefused | null {
    const { from } = hello;
    const { clusterId, nodeId } = this.#rules;
    if (from === nodeId) {
      return refuse(
        "wrongNode",
        `${from} has the name of the node that it called`,
        "give every node a name of its own",
      );
    }
    const known = this.#rules.members();
    const { retired } = known.configuration;
    if (known.isCommitted && retired.includes(from)) {
      return refuse(
        "retired",
        `${from} was removed from cluster ${clusterId}, and an id is used once`,
        `stop it; to have it back, give it a new name and an empty directory, and add it`,
      );
    }
    const otherHistory = this.#checkHistory(hello);
    // A peer that shows another history is told so: being added would not help it.
    const isShown = hello.origin !== undefined || hello.acquaintances !== undefined;
    if (otherHistory !== null && isShown) return otherHistory;
    return this.#checkKnown(hello) ?? otherHistory;
  }

  #checkKnown({ from, configurationIndex }: Hello): HelloRefused | null {
    const { clusterId } = this.#rules;
    const known = this.#rules.members();
    const { voters, votersOutgoing, learners, retired } = known.configuration;
    // Whoever waits to be added knows nobody, and hears of the members from them.
    if (voters.length === 0) return null;
    if ([...voters, ...votersOutgoing, ...learners, ...retired].includes(from)) return null;
    // A node that is behind hears of new members from them: the leader may be one.
    if ((configurationIndex ?? 0) > known.configurationIndex) return null;
    return refuse(
      "notMember",
      `${from} is no member of cluster ${clusterId}`,
      `add it: quorate member add ${from} HOST:PORT`,
    );
  }

  #checkStart({
    from,
    incarnation,
    bootNumber,
    bootId,
  }: Hello): HelloRefused | Promise<null> | null {
    if (incarnation === null) return lostData(from, "it names no data directory");
    const start: PeerStart = { incarnation, bootNumber: bootNumber ?? 0, bootId };
    const before = this.#lastStartOf(from);
    // A node that joined while a founder was down knows that founder only from the log.
    const founder = this.#rules.members().origin?.founders.find(({ id }) => id === from);
    if (founder !== undefined && founder.incarnation !== incarnation) return otherDirectory(from);
    if (before !== null) {
      if (before.incarnation !== incarnation) return otherDirectory(from);
      // A release that knows no boot numbers sends none, with a new boot id each time.
      const isUnnumbered = bootNumber === null && before.bootNumber === 0;
      if (start.bootNumber === before.bootNumber && (isUnnumbered || bootId === before.bootId)) {
        // It calls again and again while a disk is full: that is one write all the same.
        return this.#pending.get(from)?.durable ?? null;
      }
      if (start.bootNumber <= before.bootNumber) {
        const seen = `start ${before.bootNumber} of its data directory was seen before`;
        return lostData(from, `${seen}, and this is start ${start.bootNumber}`);
      }
    }
    return this.#remember(from, start);
  }

  #lastStartOf(id: NodeId): PeerStart | null {
    return this.#pending.get(id)?.start ?? this.#rules.peerStart(id);
  }

  #remember(id: NodeId, start: PeerStart): Promise<null> {
    const durable = this.#rules.rememberPeer(id, start).then(() => {
      if (this.#pending.get(id)?.start === start) this.#pending.delete(id);
      return null;
    });
    this.#pending.set(id, { start, durable });
    return durable;
  }
}

interface PendingStart {
  readonly start: PeerStart;
  readonly durable: Promise<null>;
}

function otherDirectory(id: NodeId): HelloRefused {
  return lostData(id, "its data directory is not the one that it had");
}

function lostData(id: NodeId, what: string): HelloRefused {
  return refuse(
    "wrongIncarnation",
    `${id} has lost its data, or was restored from an older copy, or copied: ${what}`,
    `replace it by a node with a new name: quorate member replace ${id} ` +
      "(a local cluster: quorate remove-node " +
      `${id} && quorate add-node)`,
  );
}

function refuse(code: HelloRefused["code"], message: string, remedy: string): HelloRefused {
  return { type: "HelloRefused", code, message, remedy };
}
