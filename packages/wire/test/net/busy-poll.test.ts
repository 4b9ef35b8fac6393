import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeFrame } from "../../src/index.ts";
import { systemStack } from "../../src/net/index.ts";
import { looseSocket } from "./loose-socket.ts";

const FRAME = encodeFrame({ type: "Ping", nonce: 1 });

/** A socket that sends requests and gets replies, on an event loop whose iterations take `turnMs`. */
function conversation({ turnMs = 0.01, wakesSlowly = true } = {}): {
  /** How many of `count` answers, each after `answerMs`, were polled for, and the turns of the last. */
  talk: (count: number, answerMs: number, thinkMs?: number) => { polls: number; turns: number };
} {
  let nowMs = 0;
  const due = new Set<() => void>();
  const soon = (fn: () => void): ReturnType<typeof systemStack.soon> => {
    due.add(fn);
    return { cancel: () => due.delete(fn), unref: () => undefined };
  };
  const { socket, stream } = looseSocket({
    ...systemStack,
    nowMs: () => nowMs,
    soon,
    ...(wakesSlowly ? {} : { wakesSlowly }),
  });
  const turnsUntil = (endMs: number): number => {
    let turns = 0;
    for (const fn of due) {
      if (nowMs >= endMs) break;
      due.delete(fn);
      nowMs += turnMs;
      turns += 1;
      fn();
    }
    nowMs = endMs;
    return turns;
  };
  return {
    talk: (count, answerMs, thinkMs = 0) => {
      const seen = { polls: 0, turns: 0 };
      for (let left = count; left > 0; left -= 1) {
        nowMs += thinkMs;
        socket.write(FRAME);
        seen.turns = turnsUntil(nowMs + answerMs);
        if (seen.turns > 1) seen.polls += 1;
        stream.emit("data", FRAME);
      }
      return seen;
    },
  };
}

test("BusyPoll: after many fast request-reply exchanges, a socket busy-polls for at most 0.1 ms", () => {
  const { talk } = conversation();
  assert.equal(talk(34, 0.05).polls, 0);
  assert.equal(talk(100, 0.05).polls, 100);
  assert.ok(talk(1, 5).turns <= 11);
  assert.equal(talk(100, 0.05).polls, 100, "one late answer changes nothing");
});

test("BusyPoll: polling backs off while replies are slow, and resumes when they are fast", () => {
  const { talk } = conversation();
  talk(2000, 0.5);
  assert.ok(talk(10_000, 0.5).polls <= 10);
  talk(1030, 0.05);
  assert.equal(talk(100, 0.05).polls, 100);
});

test("BusyPoll: a socket rarely busy-polls if a quarter of the replies are slow", () => {
  const { talk } = conversation();
  let polls = 0;
  for (let left = 2500; left > 0; left -= 1) polls += talk(3, 0.05).polls + talk(1, 0.5).polls;
  assert.ok(polls < 200, `${polls} of 10,000`);
});

test("BusyPoll: stays off when messages are infrequent or the event loop is simulated", () => {
  assert.equal(conversation().talk(100, 0.05, 50).polls, 0);
  assert.equal(conversation({ wakesSlowly: false }).talk(100, 0.05).polls, 0);
});

test("BusyPoll: polling stops after 1,000 iterations if the clock does not advance", () => {
  assert.equal(conversation({ turnMs: 0 }).talk(35, 0.05).turns, 1000);
});
