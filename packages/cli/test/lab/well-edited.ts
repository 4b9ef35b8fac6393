import assert from "node:assert/strict";
import type { Film } from "../../src/dash/story/film.ts";

/** Every step says something new, and every rule shown agrees with the reply that was recorded. */
export function assertWellEdited({ steps }: Film): void {
  const sentences = steps.map(({ frameAt }) => frameAt(1).sentence);
  for (const [at, sentence] of sentences.entries()) {
    if (sentence === "") assert.notEqual(steps[at]?.caption, steps[at - 1]?.caption);
    else assert.notEqual(sentence, sentences[at - 1]);
    assert.doesNotMatch(steps[at]?.caption.texts.at(-1) ?? "", /:$/u);
    assert.doesNotMatch(sentence, /each heartbeat|No leader sends heartbeats/u);
    const { rule = "", reply = "" } = Object.fromEntries(steps[at]?.exchange?.rows ?? []);
    if (/=(?:true|false)/u.test(reply)) {
      assert.equal(rule.includes("Refuse"), reply.includes("=false"), `${rule} ${reply}`);
    }
  }
}
