import assert from "node:assert/strict";
import { releasedPrograms } from "@quorate/testkit/released-programs";
import type { Kubelet } from "./kubelet.ts";
import type { Kubectl } from "./kubernetes-cluster.ts";
import { report, type Terminal } from "./terminal.ts";

/**
 * Replaces the running cluster with one from the edited manifests of 0.2.0, and migrates that to
 * the current manifests.
 */
export async function proveMigration(
  terminal: Terminal,
  kubectl: Kubectl,
  kubelet: Kubelet,
): Promise<void> {
  const released = releasedPrograms("11e7bc09");
  if (typeof released === "string") return report("skipped", released);
  kubelet.programs.set("old", `"${process.execPath}" "${released.quorated}"`);
  await terminal.type(`kubectl delete statefulset prod --cascade=foreground
    kubectl delete pvc --all
    kubectl delete -f prod/kubernetes.yaml --ignore-not-found
    kubectl delete secret prod
    rm -r prod`);
  const old = `"${process.execPath}" "${released.quorate}"`;
  const steps = await kubectl.generateSteps(
    "--kubernetes --image registry.example/quorate:old",
    old,
  );
  kubectl.edit("kubernetes.yaml", "memory: 1Gi", "memory: 2Gi");
  kubectl.edit("kubernetes.yaml", "storage: 10Gi", "storage: 50Gi");
  await kubectl.runSteps(steps);
  await terminal.type("kubectl wait pod --all --for=condition=Ready --timeout=2m");
  const claims = (): Promise<string> => kubectl.field("pvc", "{.items[*].metadata.uid}");
  const before = await claims();

  const update = "--update --image registry.example/quorate:b";
  await kubectl.assertFails(`quorate new prod ${update}`, /kubernetes\.yaml\.new/u);
  await terminal.type("mv prod/kubernetes.yaml.new prod/kubernetes.yaml");
  kubelet.minNodesUp = Infinity;
  await kubectl.runSteps(await kubectl.generateSteps(update));
  assert.equal(kubelet.minNodesUp, 2);
  assert.equal(await claims(), before);
  const pod = "{.spec.containers[0].image} {.spec.containers[0].resources.limits.memory}";
  assert.equal(await kubectl.field("pod/prod-2", pod), "registry.example/quorate:b 2Gi");
  report("ok", "a running cluster of 0.2.0 moves to the new files, with its edits and its volumes");

  await terminal.type("quorate new prod --update --image registry.example/quorate:old");
  await terminal.type("sh prod/rollout.sh 120");
  assert.equal(await kubectl.field("pod/prod-2", pod), "registry.example/quorate:old 2Gi");
  report("ok", "the upgrade is held, so every pod goes back to 0.2.0");
}
