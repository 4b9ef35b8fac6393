/* Compares a scene and its header with the simulator. Nothing here reads a trace. */
import { isDeepStrictEqual } from "node:util";
import type { Configuration, NodeId, RaftMessage } from "@quorate/wire";
import { hasQuorum, isVoter } from "../../../../node/src/raft/index.ts";
import type {
  Scene,
  SceneEntry,
  SceneMessage,
  SceneNode,
  SceneSide,
  Tally,
} from "../../../src/dash/diagram/scene.ts";
import { foldedColumns } from "../../../src/dash/log-grid/folded-columns.ts";
import { logsFromScene } from "../../../src/dash/log-grid/logs.ts";
import { fateColumn, raftStateIn } from "../../../src/dash/story/node-page.ts";
import { type FaultyRun, FLIGHT_MS, type TrueEntry } from "./faulty-run.ts";

/** The subjects about which `scene` claims something false, such as `role of n1`. */
export function falseClaimsOf(scene: Scene, run: FaultyRun): string[] {
  return [
    ...scene.nodes.flatMap((node) => failed(nodeClaims(node, run), node.id)),
    ...scene.nodes.flatMap((node) => failed(pageClaims(scene, node, run), node.id)),
    ...scene.nodes.flatMap((node) => failed({ membership: isPlaced(node, run) }, node.id)),
    ...scene.partitionSides.flatMap((side) => failed(sideClaims(side, run), side.nodes.join())),
    ...scene.messages.flatMap((one) => failed(messageClaims(one, run), JSON.stringify(one))),
  ];
}

function failed(claims: Readonly<Record<string, boolean>>, whose: string): string[] {
  return Object.keys(claims).flatMap((name) =>
    claims[name] === true ? [] : `${name} of ${whose}`,
  );
}

/** That of the latest leader among these running nodes, or else of the best log. */
function configurationOf(ids: readonly NodeId[], run: FaultyRun): Configuration | undefined {
  const views = ids.map((id) => run.now(id)).filter((one) => one.configuration.voters.length > 0);
  const leaders = views.filter(({ role }) => role === "leader");
  leaders.sort((a, b) => b.currentTerm - a.currentTerm);
  views.sort((a, b) => b.lastLogIndex - a.lastLogIndex);
  views.sort((a, b) => b.lastLogTerm - a.lastLogTerm);
  return (leaders[0] ?? views[0])?.configuration;
}

function runningBeside(id: NodeId, run: FaultyRun): NodeId[] {
  return run.real.running.filter((one) => !run.isCut(id, one));
}

function sideClaims(side: SceneSide, run: FaultyRun): Record<string, boolean> {
  const [first = ""] = side.nodes;
  const running = runningBeside(first, run);
  const own = configurationOf(running, run);
  return {
    side: run.real.cluster.ids.every((id) => side.nodes.includes(id) !== run.isCut(first, id)),
    quorum: side.hasQuorum === (own !== undefined && hasQuorum(own, (id) => running.includes(id))),
  };
}

/** Whether the node has that membership in the cluster, or on its own side of a partition. */
function isPlaced({ id, membership }: SceneNode, run: FaultyRun): boolean {
  const known = [run.real.running, runningBeside(id, run)].flatMap(
    (ids) => configurationOf(ids, run) ?? [],
  );
  const isIn = (list: "voters" | "votersOutgoing" | "learners" | "retired"): boolean =>
    known.some((one) => one[list].includes(id));
  const lists = {
    voter: "voters",
    joining: "voters",
    leaving: "votersOutgoing",
    learner: "learners",
    removed: "retired",
  } as const;
  return membership === "spare" ? !Object.values(lists).some(isIn) : isIn(lists[membership]);
}

function nodeClaims(node: SceneNode, run: FaultyRun): Record<string, boolean> {
  const { id, role, votes, internals } = node;
  const { cluster, views } = run.real;
  const view = run.now(id);
  const isUp = cluster.isUp(id);
  const { log = [], tally = null, nextIndex = new Map(), snapshot } = internals ?? {};
  const isOwnVoteVoid =
    !isVoter(view.configuration, id) && new Map(cluster.core(id).image().votes).has(id);
  const isOutdated = (): boolean =>
    [...views.values()].some((all) =>
      all.some((one) => one.role === "leader" && one.currentTerm > view.currentTerm),
    );
  return {
    role:
      role === "deposedLeader"
        ? view.role === "leader" && isOutdated()
        : role === (isUp ? view.role : "down"),
    term: node.term === view.currentTerm,
    vote: !isUp || node.votedFor === view.votedFor,
    votes:
      !isUp ||
      (votes === null ? null : votes.from.length + (isOwnVoteVoid ? 1 : 0)) === view.votesGranted,
    log:
      node.lastIndex === view.lastLogIndex &&
      isDeepStrictEqual(
        log.map(({ term }) => term),
        cluster.logTerms(id).slice(-60),
      ),
    commit:
      node.commitIndex === view.commitIndex &&
      log.every(({ index, stage }) => (stage === "stored") === index > view.commitIndex),
    content: log.every((entry) => isDescribed(entry, run.entry(entry))),
    outcome: log.every(
      (entry) => entry.commandText === null || entry.stage === stageOf(entry, id, run),
    ),
    snapshot: (snapshot?.index ?? 0) === view.snapshotIndex,
    nextIndex:
      !isUp ||
      isDeepStrictEqual(
        nextIndex,
        new Map(view.peers.filter((one) => !one.isDeparting).map((one) => [one.id, one.nextIndex])),
      ),
    tally: tally === null || isCounted(tally, id, run),
  };
}

/** The first page's boxes, which fold most entries. */
export function foldedLogErrors(scene: Scene, run: FaultyRun): string[] {
  const logs = logsFromScene(scene);
  const lastIndex = Math.max(...logs.map((log) => log.lastIndex));
  const columns = foldedColumns(logs, { lastIndex, width: 60, labels: "all", hasHeading: false });
  return scene.nodes.flatMap(({ id }, row) => {
    const { lastLogIndex, lastLogTerm, snapshotIndex } = run.now(id);
    const texts = columns.flatMap(({ cells }) => cells[row]?.text.trim() ?? []);
    const counts = texts.map((text) => (text.startsWith("×") ? Number(text.slice(1)) : 1));
    const claims = {
      count: counts.reduce((sum, count) => sum + count, 0) === lastLogIndex - snapshotIndex,
      "last box":
        texts.length === 0 || /^\d+/u.exec(texts.at(-1) ?? "")?.[0] === String(lastLogTerm),
    };
    return failed(claims, id);
  });
}

/** What the node's own page says. */
function pageClaims(scene: Scene, node: SceneNode, run: FaultyRun): Record<string, boolean> {
  const view = run.now(node.id);
  const { process, persistent, volatile } = raftStateIn(node, []);
  const progressOf = (peers: NonNullable<typeof volatile>["peers"]) =>
    peers.map(({ id, nextIndex, matchIndex }) => [id, nextIndex, matchIndex]);
  const { cellsOf } = fateColumn(scene, node);
  return {
    process: process === (run.real.cluster.isUp(node.id) ? "running" : "down"),
    disk:
      persistent?.currentTerm === view.currentTerm &&
      persistent.votedFor === view.votedFor &&
      persistent.lastLogIndex === view.lastLogIndex,
    memory:
      volatile?.role === view.role &&
      volatile.commitIndex === view.commitIndex &&
      volatile.lastApplied === view.lastApplied,
    progress: isDeepStrictEqual(
      progressOf(volatile?.peers ?? []),
      progressOf(view.peers.filter(({ isDeparting }) => !isDeparting)),
    ),
    fate: (node.internals?.log ?? []).every((entry) => run.bearsOut(cellsOf(entry).join(), entry)),
  };
}

function isDescribed({ commandText, kind }: SceneEntry, entry: TrueEntry | undefined): boolean {
  if (commandText !== null) return entry?.text === `put ${commandText}`;
  return entry?.kind === (kind === "new" ? "members" : (kind ?? "openSession"));
}

function stageOf(entry: SceneEntry, id: NodeId, run: FaultyRun): SceneEntry["stage"] | undefined {
  const { commitIndex, lastApplied } = run.now(id);
  if (entry.index > lastApplied) return entry.index > commitIndex ? "stored" : "committed";
  return outcomeOf(run.entry(entry), run);
}

/** Judged by the store's revision, not by what the node reports. */
export function outcomeOf(
  entry: TrueEntry | undefined,
  run: FaultyRun,
): SceneEntry["stage"] | undefined {
  if (entry?.hasChanged === undefined) return undefined;
  if (entry.hasChanged) return "applied";
  const isRetry = [...run.entries.values()].some(
    ({ text, index, hasChanged }) =>
      text === entry.text && index < entry.index && hasChanged !== undefined,
  );
  return isRetry ? "duplicate" : "refused";
}

/** The nodes whose votes, copies or confirmations have really reached `id` in its current term. */
export function supportersOf(
  { counted, index = 0 }: Pick<Tally, "counted" | "index">,
  id: NodeId,
  run: FaultyRun,
): NodeId[] {
  const { currentTerm, role, round, durableIndex } = run.now(id);
  const supports = (message: RaftMessage): boolean => {
    if (role === "preCandidate") {
      return (
        message.type === "PreVoteReply" &&
        message.voteGranted &&
        message.preVoteTerm === currentTerm + 1
      );
    }
    if (message.term !== currentTerm) return false;
    if (counted === "votes") return message.type === "RequestVoteReply" && message.voteGranted;
    if (message.type === "InstallSnapshotReply") {
      return counted === "copies" && message.lastIncludedIndex >= index;
    }
    if (message.type !== "AppendEntriesReply") return false;
    return counted === "copies" ? message.matchIndex >= index : message.round >= round;
  };
  const others = run.real.deliveries.filter(({ to, message }) => to === id && supports(message));
  return [...new Set(others.map(({ from }) => from)), ...(durableIndex >= index ? [id] : [])];
}

function isCounted(tally: Tally, id: NodeId, run: FaultyRun): boolean {
  const supporters = supportersOf(tally, id, run);
  const { voters, votersOutgoing } = run.now(id).configuration;
  const groups = votersOutgoing.length === 0 ? [voters] : [votersOutgoing, voters];
  return groups.every((group, at) => {
    const { count = Infinity, needed } = [tally, tally.inNewConfig][at] ?? {};
    return (
      count <= group.filter((one) => supporters.includes(one)).length &&
      needed === Math.floor(group.length / 2) + 1
    );
  });
}

function labelPattern(message: RaftMessage): string {
  switch (message.type) {
    case "AppendEntries":
      return message.entries.length > 0
        ? "AppendEntries"
        : `heartbeat|commit (\\w+=|up to ${message.leaderCommit}$)`;
    case "AppendEntriesReply":
      return message.success
        ? `ok|confirmed|(stored|matches) up to ${message.matchIndex}$`
        : "rejected";
    case "RequestVoteReply":
      return message.voteGranted ? "vote granted" : "vote refused";
    case "PreVoteReply":
      return message.voteGranted ? "pre-vote granted" : "pre-vote refused";
    case "InstallSnapshotReply":
      return message.installed ? `has 1-${message.lastIncludedIndex}$` : "rejected";
    case "ReadIndexReply":
      return message.readIndex === null ? "read refused" : `read at ${message.readIndex}$`;
    default:
      return message.type;
  }
}

function messageClaims(
  { from, to, label, verdict, progress }: SceneMessage,
  run: FaultyRun,
): Record<string, boolean> {
  if (from === null || to === null) return { client: run.now(from ?? to ?? "").role === "leader" };
  const { sent, deliveries, nowMs } = run.real;
  const within = (all: typeof sent, flights: number) =>
    all.filter(
      (one) => nowMs - one.atMs <= flights * FLIGHT_MS && one.from === from && one.to === to,
    );
  if (label.startsWith("not received")) {
    const arrived = new Set(within(deliveries, 3).map(({ message }) => message));
    return {
      loss: within(sent, 3).some(
        ({ message, atMs }) => nowMs - atMs > FLIGHT_MS && !arrived.has(message),
      ),
    };
  }
  const fits = ({ message }: (typeof sent)[number]): boolean =>
    new RegExp(`^(${labelPattern(message)})`, "u").test(label);
  return {
    sending: within(sent, 2).some(fits),
    loss: verdict !== "lost" || run.isCut(from, to),
    arrival: verdict === "lost" || progress < 1 || within(deliveries, 0.5).some(fits),
  };
}

/** Whether a header names the leaders and counts the nodes that `scene` draws. */
export function headerAgrees(header: string, { nodes }: Scene): boolean {
  const leaders = nodes.filter(({ role }) => /leader/iu.test(role)).map(({ id }) => id);
  const named = Array.from(header.matchAll(/leader (n\d)/gu), ([, id = ""]) => id).toSorted();
  const members = nodes.filter(({ membership }) => !["spare", "removed"].includes(membership));
  const up = members.filter(({ role }) => role !== "down").length;
  return (
    isDeepStrictEqual(named, leaders) &&
    header.includes(`${up}/${members.length} up`) &&
    header.includes("LEADERS") === leaders.length > 1 &&
    (!header.includes("NO LEADER") || leaders.length === 0) &&
    (!header.includes("HEALTHY") || (leaders.length === 1 && up === members.length))
  );
}
