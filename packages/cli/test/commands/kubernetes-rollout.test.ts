// Tests the script's decisions against a fake kubectl with fixed replies. `npm run prove -- deploy`
// uses the real kubectl.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

import { rolloutFile } from "../../src/deploy/kubernetes-rollout.ts";

/** Five members, of which only prod-4 is outdated. */
const KUBECTL = String.raw`kubectl() {
  case "$*" in
    *--dry-run*) echo 'StatefulSet/prod 5' ;;
    *.spec.replicas*) echo 5 ;;
    *availableReplicas*) echo 5 5 ;;
    *readyReplicas*) echo "$READY_PODS" ;;
    *'member list'*) printf 'prod-%s voter\n' 0 1 2 3 4 $SUCCESSOR ;;
    *'--wait healthy'*) return "$HEALTH_CODE" ;;
    *'quorate status'*) echo "$STATUS" ;;
    *'get pods'*) echo "$READY=prod-4" ;;
    *resourceVersion*) echo "77 $READY" ;;
    *updateRevision*) echo new ;;
    *revision-hash*) echo new True ;;
    *eviction*) cat >/dev/null; [ "$READY" = True -o -n "$HAS_BUDGET" ] && echo evicted >&3 ;;
    *status.phase*) echo "$PHASE" ;;
    *delete*) cat >&3 ;;
    *patch* | *apply*) echo "$*" >&3 ;;
  esac
}
exec 3>&1 >/dev/null
`;
const NEARLY_FULL = "the store is 85 % full; puts will be rejected at 100 %: delete keys";

/**
 * Runs the script and returns the changes that it makes. `status` and `node` override the report of
 * a cluster whose store is nearly full.
 */
function runRollout(status: object, node: object = {}, variables: object = {}): string {
  const member = { id: "prod-4", health: "ok", role: "follower", behind: "0", memberRole: "voter" };
  const members = [{ ...member, ...node }];
  const report = { health: "degraded", reasons: [NEARLY_FULL], lossesSafe: 2, ...status, members };
  const usual = {
    READY: "True",
    READY_PODS: "3",
    PHASE: "Running",
    HAS_BUDGET: "",
    SUCCESSOR: "",
    HEALTH_CODE: "8",
  };
  const env = { ...process.env, ...usual, STATUS: JSON.stringify(report, null, 2), ...variables };
  const script = KUBECTL + rolloutFile("prod", "default").text;
  return spawnSync("sh", ["-c", script, "rollout.sh", "0"], { env, encoding: "utf8" }).stdout;
}

test("Kubernetes rollout script: evicts a ready pod only if the cluster is healthy", () => {
  assert.match(runRollout({}, {}, { HEALTH_CODE: "0" }), /evicted/u);
  assert.equal(runRollout({}), "-n default apply -k .\n");
});

test("Kubernetes rollout script: deletes an unready pod only if the cluster keeps its quorum without that pod", () => {
  const unready = { READY: "False" };
  assert.match(
    runRollout({ lossesSafe: 0 }, { health: "down", role: null }, unready),
    /"resourceVersion":"77"/u,
  );
  assert.match(runRollout({ lossesSafe: 1 }, {}, unready), /DeleteOptions/u);
  assert.doesNotMatch(runRollout({ lossesSafe: 0 }, {}, unready), /DeleteOptions/u);
  for (const READY_PODS of ["2", ""]) {
    assert.doesNotMatch(runRollout({}, {}, { ...unready, READY_PODS }), /DeleteOptions/u);
  }
});

test("Kubernetes rollout script: does not evict an unready pod that the quorum needs, even if the disruption budget allows it", () => {
  const unready = { READY: "False", HAS_BUDGET: "yes" };
  assert.match(runRollout({ lossesSafe: 1 }, {}, unready), /evicted/u);
  assert.doesNotMatch(runRollout({ lossesSafe: 0 }, {}, unready), /evicted/u);
  assert.match(runRollout({ lossesSafe: 0 }, { health: "disk full" }, unready), /evicted/u);
  assert.match(runRollout({}, {}, { ...unready, SUCCESSOR: "4.68a595" }), /evicted/u);
  assert.match(runRollout({}, {}, { ...unready, READY_PODS: "1", PHASE: "Pending" }), /evicted/u);
});
