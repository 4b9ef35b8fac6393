/*
 * Works out which events caused which across nodes, from the terms and log indexes in the events.
 * Events are linked through "facts". A fact is a string such as "candidate n3 8", which says that
 * n3 is a candidate in term 8. The start of n3's election establishes that fact, and a vote for n3
 * requires it. So the start of the election is a cause of the vote.
 */
import type { NodeEvent, NodeId } from "@quorate/wire";
import { kindOfEvent } from "@quorate/wire";

/** How an event is connected to events on other nodes. Facts are only compared, never parsed. */
export interface CausalLinks {
  /** Facts that this event makes true. */
  readonly establishes?: readonly string[];
  /**
   * Facts without which this event cannot happen. For each fact, the first event that establishes
   * it is a cause of this event.
   */
  readonly requires?: readonly string[];
  /**
   * Facts that probably led to the event. Several nodes may establish such a fact, and the event
   * does not say which of them caused it.
   */
  readonly likelyCauses?: readonly string[];
  /**
   * Facts that probably led to this event, and can be established several times in one term. Of the
   * events that establish such a fact, the one closest in time is assumed to be the cause.
   */
  readonly recurringLikelyCauses?: readonly string[];
}

/**
 * The facts that the dashboard can observe itself: a node is `down`, a node has `rejoined` after a
 * partition healed, or the cluster was `rebuilt` with new data.
 */
export const OBSERVED_FACTS = {
  down: (id: NodeId): string => `down ${id}`,
  rejoined: (id: NodeId): string => `rejoined ${id}`,
  rebuilt: "rebuilt",
} as const;

/**
 * The causal links of an event on `node`. An event in an old recording may lack a field of
 * `details`. A fact built from that field then contains the text "undefined", and links to no other
 * event.
 */
export function causalLinks(node: NodeId, event: NodeEvent): CausalLinks {
  return electionLinks(node, event) ?? replicationLinks(node, event) ?? lifecycleLinks(node, event);
}

function electionLinks(node: NodeId, event: NodeEvent): CausalLinks | null {
  const { kind, details } = event;
  const { term, candidateId, voters, to } = details;
  switch (kind) {
    case "roleChanged":
      return to === "preCandidate"
        ? { establishes: [`preVote ${node} ${term}`] }
        : campaignEndLinks(node, event);
    case "electionStarted":
      return {
        establishes: [`candidate ${node} ${term}`, `term ${term}`],
        likelyCauses: [`transfer ${node} ${term}`],
      };
    case "voteGranted":
      return {
        establishes: [`vote ${node} ${candidateId} ${term}`],
        requires: [`candidate ${candidateId} ${term}`],
      };
    case "voteRefused":
      return refusalLinks(node, event);
    case "electionWon":
      return {
        establishes: [`leader ${term}`],
        requires: namesIn(voters)
          .filter((voter) => voter !== node)
          .map((voter) => `vote ${voter} ${node} ${term}`),
      };
    case "steppedDown":
      return term === details["ledTerm"] ? {} : followerLinks(node, event);
    case "leaderChanged":
    case "termChanged":
      return followerLinks(node, event);
    case "transferStarted":
      return { establishes: [`transfer ${details["target"]} ${event.term + 1}`] };
    default:
      return null;
  }
}

/** A node becomes a follower when it hears from a leader, or learns of a higher term. */
function followerLinks(node: NodeId, { kind, details }: NodeEvent): CausalLinks {
  const { term, leaderId } = details;
  const recurringLikelyCauses = [OBSERVED_FACTS.rejoined(node)];
  if (typeof leaderId === "string") return { requires: [`leader ${term}`], recurringLikelyCauses };
  // Old recordings omit `leaderId`, so a message from the new leader is only a possible cause of
  // the role change.
  const leaderFacts = leaderId === undefined && kind !== "termChanged" ? [`leader ${term}`] : [];
  return {
    likelyCauses: [`term ${term}`, `outdated ${node} ${term}`, ...leaderFacts],
    recurringLikelyCauses,
  };
}

/**
 * The links of a role change that ends an election campaign. A campaign ends when the candidate
 * hears from a leader or learns of a higher term (see `followerLinks`). It also ends when a
 * majority of voters refuse.
 */
function campaignEndLinks(node: NodeId, event: NodeEvent): CausalLinks {
  const { from, previousTerm: term, refusedBy } = event.details;
  const requestFact =
    from === "preCandidate" ? `preVote ${node} ${Number(term) + 1}` : `candidate ${node} ${term}`;
  const refusals = namesIn(refusedBy).map((voter) => `refusal ${voter} ${requestFact}`);
  const {
    requires = [],
    likelyCauses = [],
    recurringLikelyCauses = [],
  } = followerLinks(node, event);
  return {
    requires: [...requires, ...refusals],
    likelyCauses,
    recurringLikelyCauses: [...recurringLikelyCauses, ...refusals],
  };
}

function namesIn(list: NodeEvent["details"][string] | undefined): string[] {
  return typeof list === "string" && list !== "" ? list.split(" ") : [];
}

function refusalLinks(node: NodeId, { term: ownTerm, details }: NodeEvent): CausalLinks {
  const { candidateId, term, preVote } = details;
  const requestFact = `${preVote === true ? "preVote" : "candidate"} ${candidateId} ${term}`;
  // A pre-vote request carries the candidate's term plus one, so subtract one before comparing.
  const isCandidateOutdated = Number(term) - (preVote === true ? 1 : 0) < ownTerm;
  return {
    establishes: [
      `refusal ${node} ${requestFact}`,
      ...(isCandidateOutdated ? [`outdated ${candidateId} ${ownTerm}`] : []),
    ],
    requires: [requestFact],
    // A node may request pre-votes for the same term more than once.
    recurringLikelyCauses: [requestFact, OBSERVED_FACTS.rejoined(String(candidateId))],
  };
}

function replicationLinks(node: NodeId, { kind, term, details }: NodeEvent): CausalLinks | null {
  const { index, leaderId, to } = details;
  switch (kindOfEvent({ kind, details })) {
    case "membersChanged": {
      const facts = [`configuration ${term} ${index}`];
      return leaderId === node ? { establishes: facts } : { likelyCauses: facts };
    }
    case "snapshotSending":
      return { establishes: [`snapshot ${to} ${index}`] };
    case "snapshotInstalled":
    case "snapshotDamaged":
      return { requires: [`snapshot ${node} ${index}`] };
    default:
      return null;
  }
}

function lifecycleLinks(node: NodeId, { kind, details }: NodeEvent): CausalLinks {
  const peer = String(details["peer"]);
  switch (kind) {
    case "started":
      return { establishes: [`started ${node}`], likelyCauses: [OBSERVED_FACTS.rebuilt] };
    case "stopping":
      return { establishes: [OBSERVED_FACTS.down(node)] };
    case "peerConnected":
    case "networkFaultCleared":
      return {
        recurringLikelyCauses: [`started ${peer}`, ...[node, peer].map(OBSERVED_FACTS.rejoined)],
      };
    case "peerDisconnected":
    case "peerRefused":
    case "networkFaultInjected":
    case "crashInjected":
      return { recurringLikelyCauses: [OBSERVED_FACTS.down(peer)] };
    default:
      return {};
  }
}
