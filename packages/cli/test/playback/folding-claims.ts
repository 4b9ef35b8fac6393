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
  auditCauses(episode, text);
  const [all, shown] = [episode.steps.flatMap(messagesOf), steps.flatMap(messagesOf)];
  assert.equal(new Set(shown).size, shown.length, text);
  for (const { message, nodeId } of episode.steps) {
    if (message?.to !== nodeId || /^(?:PreVote|would)/u.test(message.label)) continue;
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

/** A node enters a term only by a message that is drawn, or as a candidate whose grants are. */
function auditCauses(episode: Episode, text: string): void {
  const { steps } = foldEpisode(episode);
  for (const [at, step] of steps.entries()) {
    const before = steps[at - 1]?.states ?? step.statesBefore;
    for (const [id, { role, term }] of step.states) {
      if (term <= (before?.get(id)?.term ?? term)) continue;
      const real = episode.steps.find(({ states }) => states.get(id)?.term === term);
      if (real?.message?.to === id) {
        const isDrawn = messagesOf(step).includes(real.message);
        assert.ok(isDrawn, `${id} enters term ${term} without a message\n${text}`);
      }
      if (role !== "candidate" || !step.sentence.includes("a majority of pre-votes")) continue;
      const lastGrant = episode.steps
        .slice(0, episode.steps.indexOf(real ?? step))
        .findLast(
          ({ message, nodeId }) => nodeId === id && message?.label === "would vote",
        )?.message;
      // A receiver's new role is drawn below the step's arrows.
      const drawn = steps.slice(0, at + 1).flatMap(messagesOf);
      if (lastGrant === undefined || lastGrant === null) continue;
      assert.ok(drawn.includes(lastGrant), `${id} has no answer\n${text}`);
    }
  }
}
