import assert from "node:assert/strict";
import { join } from "node:path";
import { QuorateClient } from "@quorate/client/lib";
import { hasOwnNetwork } from "../chaos/isolation.ts";
import { Testbed } from "../etcd/testbed.ts";
import { guideBlocks } from "./guide.ts";
import { Kubelet } from "./kubelet.ts";
import { Kubectl, PROGRAMS, startKubernetes } from "./kubernetes-cluster.ts";
import { report } from "./terminal.ts";
import { WRITE_TIMEOUT_MS, Writer } from "./writer.ts";

const DRAIN = "kubectl drain --delete-emptydir-data";

interface ProofContext extends Pick<Testbed, "terminal"> {
  readonly kubectl: Kubectl;
  readonly kubelet: Kubelet;
  /** Runs the next command block under a heading of the guide. */
  readonly followGuide: (heading: string) => Promise<string>;
}

/** Follows docs/guides/kubernetes.md under Kubernetes' real API server and controllers. */
export async function proveKubernetes(folder: string, basePort: number): Promise<void> {
  if (!hasOwnNetwork()) return report("skipped", "there are no network namespaces");
  await using testbed = new Testbed(folder, basePort);
  const { terminal } = testbed;
  for (const program of PROGRAMS) {
    if (!(await terminal.hasProgram(program))) {
      return report("skipped", `${program} is not on the PATH`);
    }
  }
  await using _ = {
    [Symbol.asyncDispose]: async () => void (await terminal.try("umount /etc/hosts")),
  };
  const server = await startKubernetes(testbed);
  await using kubelet = new Kubelet(testbed, server);
  const blocks = guideBlocks(["kubernetes.md"]);
  // The part `archiver` runs these.
  blocks.delete("Run the archiver");
  blocks.get("Restore a backup")?.splice(1);
  const follow = (heading: string): Promise<string> => {
    const block = blocks.get(heading)?.shift();
    assert.ok(block !== undefined, `the guide has no more commands under "${heading}"`);
    // `set -e` ignores a failure before `&&`, so the exit code is checked.
    return terminal.type(`${block}[ $? = 0 ]`);
  };
  const context = { terminal, kubectl: new Kubectl(testbed), kubelet, followGuide: follow };
  const hasPolicies = (await terminal.try("kubectl get validatingadmissionpolicies")).code === 0;
  await bootstrap(context, hasPolicies);
  await operate(context, hasPolicies);
  await follow("Stop and start the cluster");
  assert.equal(await context.kubectl.field("pods", "{.items[*].kind}"), "");
  await follow("Stop and start the cluster");
  await context.kubectl.untilServing(0, 1, 2);
  report("ok", "the whole cluster stops, and starts again on its volumes");
  await terminal.type("cp before-upgrade-*.snap backup.snap");
  await follow("Restore a backup");
  await terminal.type("kubectl exec prod-0 -- quorate get shop/motto --timeout 1m | grep open");
  report("ok", "a backup is restored");
  assert.equal([...blocks.values()].flat().length, hasPolicies ? 0 : 1, "blocks were not run");
  await withTwoNodes(context);
  report("skipped", "a kubelet, a container engine, kube-proxy and DNS: the proof plays them");
}

async function bootstrap(
  { terminal, kubectl, followGuide }: ProofContext,
  hasPolicies: boolean,
): Promise<void> {
  await followGuide("Start a cluster");
  await terminal.type("quorate new prod --update --etcd");
  kubectl.edit("kustomization.yaml", "# - {", "- {");
  kubectl.edit("kustomization.yaml", "value: 1Gi", "value: 4Gi");
  await followGuide("Start a cluster");
  if (hasPolicies) await followGuide("Start a cluster");
  await kubectl.untilServing(0, 1, 2);
  assert.equal(await kubectl.field("pvc/data-prod-2", "{.spec.storageClassName}"), "fast");
  await followGuide("Connect clients");
  await followGuide("Connect clients");
  const tls = "--cacert prod/cluster.ca.pem --cert prod/cluster.key --key prod/cluster.key";
  await terminal.type(`etcdctl --endpoints https://prod-client.default.svc:2379 ${tls} \
    --dial-timeout 30s --command-timeout 30s get shop/motto | grep open`);
  report(
    "ok",
    "a cluster starts with the overlay, and both APIs work at the client Service's name",
  );
}

async function operate(context: ProofContext, hasPolicies: boolean): Promise<void> {
  const { terminal, kubectl, kubelet, followGuide } = context;
  const credentials = join(terminal.folder, "shop.creds");
  await using writer = new Writer(new QuorateClient({ credentials, timeoutMs: WRITE_TIMEOUT_MS }));
  const during = (what: string, operation: () => Promise<unknown>): Promise<void> =>
    writer.during(what, async () => {
      kubelet.minNodesUp = Infinity;
      await operation();
      assert.ok(kubelet.minNodesUp >= 2, `only ${kubelet.minNodesUp} nodes were left`);
    });
  await during("a restart replaces every pod", async () => {
    const before = await kubectl.uids();
    await followGuide("Change or restart the pods");
    assert.equal(new Set([...before, ...(await kubectl.uids())]).size, 6);
  });
  await during("with one pod down, a rollout and a drain stop no other", () =>
    withPodDown(context),
  );
  await during("a bad image stops one pod; an upgrade keeps the overlay", () => upgrade(context));
  await during("a drain evicts one pod, and the next drain waits", async () => {
    await terminal.type(`${DRAIN} machine-1 --timeout 2m`);
    await kubectl.assertFails(`${DRAIN} machine-2 --timeout 3s`, /disruption budget/u);
    await terminal.type("kubectl uncordon machine-1 machine-2");
    await kubectl.untilServing(0, 1, 2);
  });
  await during("the cluster grows, has two broken pods repaired, and shrinks", () =>
    resize(context, hasPolicies),
  );
  await during("a member is replaced", () => followGuide("Replace a member"));
  await during("the Secret is replaced", async () => {
    await terminal.type("quorate --config prod/quorate.json key rotate --timeout 1m");
    await followGuide("Rotate the key");
    await terminal.type("quorate --config prod/quorate.json key status --wait --timeout 2m");
  });
}

async function withPodDown({ terminal, kubectl, kubelet }: ProofContext): Promise<void> {
  const quorum = (await kubectl.uids()).slice(1);
  kubelet.broken.add("prod-0");
  await kubectl.untilServing(1, 2);
  await terminal.type("kubectl rollout restart statefulset/prod");
  await kubectl.assertFails("sh prod/rollout.sh 10", /error: .* until the new prod-0 is ready/u);
  // Now prod-0 is up to date, and only the two that make the quorum are left to replace.
  await kubectl.assertFails("sh prod/rollout.sh 5", /error: .* until prod-1 can stop safely/u);
  await kubectl.assertFails(`${DRAIN} machine-1 --timeout 3s`, /disruption budget/u);
  assert.deepEqual((await kubectl.uids()).slice(1), quorum);
  kubelet.broken.clear();
  await terminal.type("kubectl uncordon machine-1");
  await kubectl.untilServing(0, 1, 2);
}

async function upgrade({ terminal, kubectl, kubelet, followGuide }: ProofContext): Promise<void> {
  const containerField = (path: string): Promise<string> =>
    kubectl.field("pods", `{.items[*].spec.containers[0].${path}}`);
  const tags = async (): Promise<string> =>
    (await containerField("image")).replaceAll(/\S+:/gu, "");
  kubelet.programs.set("bad", null);
  await terminal.type("quorate new prod --update --image registry.example/quorate:bad");
  await kubectl.assertFails("sh prod/rollout.sh 20", /error: .* until the new prod-0 is ready/u);
  assert.equal(await tags(), "bad a a");
  await followGuide("Change or restart the pods");
  assert.equal(await tags(), "b b b");
  assert.equal(await containerField("resources.limits.memory"), "4Gi 4Gi 4Gi");
}

async function resize(
  { terminal, kubectl, followGuide }: ProofContext,
  hasPolicies: boolean,
): Promise<void> {
  const first = await kubectl.uids();
  // Two pods of five that never start exceed the budget, which then refuses to evict them too.
  await terminal.type("quorate new prod --update -n 5 --image registry.example/quorate:bad");
  await terminal.type(`kubectl apply -k prod
    kubectl wait statefulset/prod --for=jsonpath='{.status.replicas}'=5
    kubectl wait pod --all --for=jsonpath='{.status.phase}'=Running --timeout=2m
    quorate new prod --update --image registry.example/quorate:b`);
  await followGuide("Add or remove members");
  await kubectl.untilServing(0, 1, 2, 3, 4);
  await terminal.type("quorate new prod --update -n 2");
  await kubectl.assertFails("sh prod/rollout.sh", /prod-\d is a member/u);
  if (hasPolicies) {
    for (const unsafeCommand of ["scale statefulset prod --replicas 0", "apply -k prod"]) {
      await kubectl.assertFails(`kubectl ${unsafeCommand}`, /could cost the quorum/u);
    }
  } else {
    report("skipped", "guard.yaml: this Kubernetes has no admission policies");
  }
  await followGuide("Add or remove members");
  await kubectl.untilServing(0, 1, 2);
  assert.deepEqual(await kubectl.uids(), first);

  // Now with the printed steps, which must also work when repeated.
  const resizeTo = (count: number): Promise<string[]> =>
    kubectl.generateSteps(`--update -n ${count}`);
  await kubectl.runSteps(await resizeTo(4));
  const down = await resizeTo(3);
  await kubectl.runSteps(down.filter((step) => !step.includes("delete pvc")));
  await resizeTo(4);
  await kubectl.assertFails("sh prod/rollout.sh", /volume of a removed member/u);
  await resizeTo(3);
  await kubectl.runSteps(down.filter((step) => step.includes("delete pvc")));
  assert.equal((await kubectl.field("pvc", "{.items[*].kind}")).split(" ").length, 3);
}

async function withTwoNodes({ terminal, kubectl }: ProofContext): Promise<void> {
  await kubectl.runSteps(await kubectl.generateSteps("--update -n 2"));
  const before = await kubectl.uids();
  await terminal.type("kubectl rollout restart statefulset/prod");
  await kubectl.assertFails("sh prod/rollout.sh", /a cluster of 2 has no quorum/u);
  await kubectl.assertFails(`${DRAIN} machine-1 --timeout 3s`, /disruption budget/u);
  assert.deepEqual(await kubectl.uids(), before);
  report("ok", "neither a rollout nor a drain stops a pod of two");
}
