import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { type Episode, messagesOf } from "../../src/playback/episode.ts";
import { foldEpisode } from "../../src/playback/folded-steps.ts";
import { transcript } from "./step-claims.ts";

/** Checks that folding invents nothing, loses nothing that counts, and puts no reply before its request. */
export function auditFolding(episode: Episode): void {
  if (episode.steps.some(({ sentence }) => sentence.includes("are left out"))) return;
  const { steps } = foldEpisode(episode);
  const text = `${transcript(episode)}\n\n${transcript(foldEpisode(episode))}`;
  for (const id of episode.nodes) {
    const real = [episode.steps[0]?.statesBefore, ...episode.steps.map(({ states }) => states)];
    for (const { states } of steps) {
      const at = real.findIndex((one) => isDeepStrictEqual(one?.get(id), states.get(id)));
      assert.ok(at >= 0, `${id} goes through other states\n${text}`);
      real.splice(0, at);
    }
  }
  const [all, shown] = [episode.steps.flatMap(messagesOf), steps.flatMap(messagesOf)];
  assert.equal(new Set(shown).size, shown.length, text);
  for (const { message, nodeId } of episode.steps) {
    if (message?.to !== nodeId || /pre-?vote/iu.test(message.label)) continue;
    assert.ok(shown.includes(message), `a message that arrived is left out\n${text}`);
    if (message.verdict === "request") continue;
    const request = message.label.endsWith("vote") ? "RequestVote" : "AppendEntries";
    const isAsked = (messages: typeof all): boolean =>
      messages
        .slice(0, messages.indexOf(message))
        .some(({ from, to, label }) => from === nodeId && to === message.from && label === request);
    assert.ok(isAsked(shown) || !isAsked(all), `a reply precedes its request\n${text}`);
  }
}
