import { describeHealth } from "../cluster/reports/cluster-wording.ts";
import { type Answer, type Evidence, whyNoLeader, whyReadOnly, whySlow } from "./answers.ts";
import type { Cause } from "../cluster/health/findings.ts";

/** Asks each question in turn, from the most to the least serious, and answers the first that applies. */
export function diagnose(evidence: Evidence, nowMs: number): Answer {
  const blocked = [whyNoLeader(evidence), whyReadOnly(evidence)].find(({ isSo }) => isSo);
  if (blocked !== undefined) return blocked;
  const { health, reasons, leader, term, up, size } = evidence.report;
  const slow = whySlow(evidence, nowMs);
  if (health === "healthy") {
    const state = `${leader?.id} leads term ${term}, and ${up} of ${size} voters are up`;
    const absent = (evidence.absentHosts ?? []).map((text): Cause => ({
      code: "degraded",
      text,
      remedy: "quorate status --wait healthy",
    }));
    const opening =
      absent.length > 0 ? "The cluster works, but not on all its hosts" : openingOf(slow);
    const verdict = `${opening}: ${state}. ${slow.verdict}`;
    return { ...slow, verdict, causes: [...absent, ...slow.causes] };
  }
  // Some problems, such as a lagging follower, do not answer any of the questions.
  const unexplained = reasons.map((text): Cause => ({
    code: "degraded",
    text,
    remedy: "quorate status",
  }));
  return {
    isSo: true,
    verdict: `The cluster is ${describeHealth(evidence.report).text}`,
    causes: slow.causes.length > 0 ? slow.causes : unexplained,
    facts: slow.facts,
  };
}

function openingOf({ isSo, causes }: Answer): string {
  if (!isSo) return "Nothing is wrong";
  // Past elections do not slow down the writes of now.
  return causes.every(({ code }) => code === "elections")
    ? "The cluster works now, after several recent elections"
    : "The cluster works, but slowly";
}
