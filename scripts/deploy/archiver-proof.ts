/** The guides' steps for the archiver, under a real systemd and under Kubernetes' controllers. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { NO_SEAWEED, Seaweed } from "../archive/seaweed.ts";
import { hasOwnNetwork } from "../chaos/isolation.ts";
import { Testbed, until } from "../etcd/testbed.ts";
import { checkSystemdSupport } from "./debian-root.ts";
import { guideBlocks } from "./guide.ts";
import { Hosts } from "./hosts.ts";
import { Kubelet } from "./kubelet.ts";
import { Kubectl, PROGRAMS, startKubernetes } from "./kubernetes-cluster.ts";
import { report, ROOT, Terminal } from "./terminal.ts";

const HEADING = "Run the archiver";

export async function proveArchiver(folder: string, basePort: number): Promise<void> {
  await underSystemd(join(folder, "systemd"));
  await underKubernetes(join(folder, "kubernetes"), basePort);
}

/** Writes a key, and waits until the archiver at `host` reports its revision. */
async function archiveKey(
  terminal: Terminal,
  admin: string,
  host: string,
  key: string,
): Promise<void> {
  const printed = await terminal.type(`${admin} put ${key} archived -o json --timeout 1m`);
  const revision = Number(/"revision": ?"?(\d+)/u.exec(printed)?.[1]);
  await until(`the archive has ${key}`, async () => {
    const metrics = await (await fetch(`http://${host}:9380/metrics`)).text();
    return Number(/^quorate_archive_revision (\d+)/mu.exec(metrics)?.[1]) >= revision;
  });
}

/** Host 1 has the only node, and host 2 the archiver. */
async function underSystemd(folder: string): Promise<void> {
  const hosts = checkSystemdSupport() ?? (await Hosts.create(join(folder, "hosts"), 2, true));
  if (typeof hosts === "string") return report("skipped", hosts);
  await using _ = hosts;
  const terminal = new Terminal(folder, { ...hosts.variables, QUORATE_TIMEOUT: "1m" });
  const blocks = guideBlocks();
  const [install = ""] = blocks.get("Three hosts") ?? [];
  const [steps = ""] = blocks.get(HEADING) ?? [];
  const host = "ssh root@10.0.0.2";
  try {
    const printed =
      await terminal.type(`npm pack "${ROOT}" --ignore-scripts --update-notifier=false >&2
      ${install.replace("{1..3}", "{1..2}").trimEnd()} >&2
      quorate new prod 10.0.0.1 -o json; export QUORATE_CONFIG=prod/quorate.json`);
    await terminal.type(`${(JSON.parse(printed) as { next: string[] }).next.join("\n")}
      echo ARCHIVE_TARGET=/var/lib/quorate-archiver >prod/archiver/archiver.env
      ${steps.replaceAll("10.0.0.4", "10.0.0.2")}`);
    await archiveKey(terminal, "quorate", "10.0.0.2", "first");
    await terminal.type(`${host} systemctl kill --signal KILL quorate-archiver`);
    await archiveKey(terminal, "quorate", "10.0.0.2", "second");
    await terminal.type(`${host} test ! -e /etc/quorate/cluster.key`);
    report("ok", "systemd runs the archiver without the cluster key, and restarts it after a kill");

    const [wipeSteps = ""] =
      guideBlocks(["restore.md"]).get("On the cluster's hosts")?.slice(1) ?? [];
    const [restore = ""] = blocks.get("Restore its archive") ?? [];
    await terminal.type(
      wipeSteps.replaceAll("{1..3}", "1") + restore.replace("10.0.0.4", "10.0.0.2"),
    );
    const restored = await terminal.type("quorate get first; quorate get second");
    assert.equal(restored, "archived\narchived\n");
    await archiveKey(terminal, "quorate", "10.0.0.2", "third");
    report("ok", "a copy of its directory restores the cluster, and the archiver follows");
  } finally {
    await terminal.try(`${host} journalctl -u quorate-archiver >archiver.log`);
  }
}

async function underKubernetes(folder: string, basePort: number): Promise<void> {
  if (!hasOwnNetwork()) return report("skipped", "there are no network namespaces");
  await using testbed = new Testbed(folder, basePort);
  const { terminal } = testbed;
  if (!(await terminal.hasProgram("weed"))) return report("skipped", NO_SEAWEED);
  for (const program of PROGRAMS) {
    if (!(await terminal.hasProgram(program))) {
      return report("skipped", `${program} is not on the PATH`);
    }
  }
  await using _ = {
    [Symbol.asyncDispose]: async () => void (await terminal.try("umount /etc/hosts")),
  };
  const s3 = await Seaweed.create(testbed);
  await using _kubelet = new Kubelet(testbed, await startKubernetes(testbed));
  const kubectl = new Kubectl(testbed);
  const blocks = guideBlocks(["kubernetes.md"]);
  const [generateSteps = "", bootstrapSteps = ""] = blocks.get("Start a cluster") ?? [];
  const [restore = "", fromBucket = "", fromDirectory = ""] = blocks.get("Restore a backup") ?? [];
  const admin = "kubectl exec service/prod -- quorate";
  await terminal.type(`${generateSteps}${bootstrapSteps}
    printf '%s\\n' ARCHIVE_TARGET=s3://backups/quorate ${s3.assignments} >prod/archiver/archiver.env`);
  kubectl.edit("kustomization.yaml", "resources:\n", "resources:\n  - archiver/kubernetes.yaml\n");
  const [addUser = "", addSecret = ""] = blocks.get(HEADING) ?? [];
  await terminal.type(addUser + addSecret);
  await archiveKey(terminal, admin, "127.0.0.1", "first");
  await terminal.type(
    "quorate new prod --update --image registry.example/quorate:b; sh prod/rollout.sh",
  );
  await archiveKey(terminal, admin, "127.0.0.1", "second");
  const pods = "pods -l app.kubernetes.io/name=quorate-archiver";
  assert.match(await kubectl.field(pods, "{.items[*].spec.containers[0].image}"), /^\S+:b$/u);
  await kubectl.untilServing(0, 1, 2);
  report("ok", "the Deployment archives to S3, and a rollout upgrades it");

  const wipeSteps = restore.replaceAll(/^.*backup\.snap\n/gmu, "");
  await terminal.type(wipeSteps + fromBucket);
  assert.equal(await terminal.type(`${admin} get second --timeout 1m`), "archived\n");
  await archiveKey(terminal, admin, "127.0.0.1", "third");
  report("ok", "a pod restores the archive, and the archiver follows the restored cluster");

  const directory = join(folder, "archive");
  await terminal.type(`echo ARCHIVE_TARGET=${directory} >prod/archiver/archiver.env
    ${addSecret}
    kubectl rollout restart deployment/prod-archiver`);
  await until("the new pod has created its directory", () =>
    Promise.resolve(existsSync(directory)),
  );
  await archiveKey(terminal, admin, "127.0.0.1", "fourth");
  await terminal.type(fromDirectory.replace(" /archive ", ` ${directory} `));
  assert.equal(await terminal.type(`${admin} get fourth --timeout 1m`), "archived\n");
  report("ok", "repeating the steps changes the target to a directory, which a pod restores");
}
