/* Requests that a node answers without Raft. No trace has them, so a story draws what its client got. */
import type { NodeId } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";

import { describeAge } from "../../shell/durations.ts";
import type { StoryRunner } from "../story-runner.ts";
import { outcomeOf } from "./shared-steps.ts";

/** Sends a request to a node that knows no leader, and resolves with the request's outcome. */
export async function askWithoutLeader(
  lab: StoryRunner,
  id: NodeId,
  label: string,
  send: () => Promise<unknown>,
): Promise<string> {
  await lab.showRequest(id, label);
  const request = send();
  const failure = await request.catch((error: unknown) => error);
  if (failure instanceof RequestError && failure.code === "noLeader") {
    lab.showReply(id, {
      label: "refused: no leader",
      shortLabel: "refused",
      verdict: "refused",
      sentence: `${id} refuses "${label}": it is not the leader, and knows of no leader.`,
    });
  }
  return await outcomeOf(request);
}

export async function askForStaleX(lab: StoryRunner, id: NodeId): Promise<string | undefined> {
  await lab.showRequest(id, "stale read x");
  const { found, ageMs } = await lab
    .client(id)
    .get("x", { consistency: "stale", endpoint: lab.daemons.addressOf(id) });
  const value = found?.text();
  const sentence = `${id} answers from its own copy, without asking any other node: x=${value}, ${describeAge(ageMs)}.`;
  lab.say(sentence);
  lab.showReply(id, {
    label: `x=${value}, ${describeAge(ageMs)}`,
    shortLabel: `x=${value}`,
    verdict: "granted",
    sentence,
  });
  return value;
}

/** Asks a follower for the leader, as a client does that knows only that follower (Raft §8). */
export async function askForLeader(lab: StoryRunner, id: NodeId): Promise<void> {
  await lab.showRequest(id, "who leads?");
  await lab.until(`${id} knows the leader`, () => lab.node(id).leaderId !== null);
  const { leaderId } = lab.node(id);
  lab.showReply(id, {
    label: `redirect: ask ${leaderId}`,
    shortLabel: `ask ${leaderId}`,
    verdict: "granted",
    sentence: `${id} is a follower, and redirects the client to ${leaderId}, its leader.`,
  });
}
