import { quoteForShell } from "../shell/shell-word.ts";
import type { Deployment, PlannedNode } from "./deployment.ts";
import { KEY_FILE } from "./deployment.ts";
import { IMAGE_FOLDER } from "./image.ts";
import { GUARD_FILE } from "./kubernetes-guard.ts";
import type { KubernetesPlace } from "./kubernetes.ts";
import { OVERLAY_FILE, ROLLOUT_FILE } from "./kubernetes.ts";

interface Place extends KubernetesPlace {
  readonly folder: string;
  readonly hasNewImage: boolean;
}

/**
 * Commands that start the pods, or that bring those in `running` up to date. Surplus members must have left.
 * Comments are for the user to act on before any command.
 */
export function podCommands(
  { clusterId, nodes }: Deployment,
  { namespace, image, folder, hasNewImage }: Place,
  running: readonly PlannedNode[],
): string[] {
  const file = (name: string): string => quoteForShell(`${folder}/${name}`);
  const kubectl = `kubectl -n ${namespace}`;
  const build = [
    `docker build -t ${quoteForShell(image)} ${file(IMAGE_FOLDER)}`,
    image.includes("/")
      ? `docker push ${quoteForShell(image)}`
      : `# run the docker build below and load ${image} into the cluster, or name a registry: --update --image REGISTRY/${image}`,
  ];
  // It needs rights and a version that the cluster can do without.
  const guard = `{ kubectl apply -f ${file(GUARD_FILE)} || echo 'warning: nothing guards against kubectl scale'; }`;
  if (running.length === 0) {
    return [
      `# choose the storage class, the volumes' size and the memory limit in ${file(OVERLAY_FILE)}`,
      ...build,
      `${kubectl} create secret generic ${clusterId} --from-file=${file(KEY_FILE)}`,
      `kubectl apply -k ${quoteForShell(folder)}`,
      guard,
      // No pod is ready before `init`.
      `${kubectl} wait statefulset/${clusterId} --for=jsonpath='{.status.replicas}'=${nodes.length}`,
      `${kubectl} wait pod -l app.kubernetes.io/name=quorate,app.kubernetes.io/instance=${clusterId} --for=jsonpath='{.status.phase}'=Running --timeout=5m`,
    ];
  }
  const claims = running
    .filter((old) => nodes.every(({ name }) => name !== old.name))
    .map(({ name }) => `data-${name}`);
  return [
    ...(hasNewImage
      ? ["# if you are going back to an earlier image, leave out the docker commands", ...build]
      : []),
    guard,
    `sh ${file(ROLLOUT_FILE)}`,
    ...(claims.length === 0
      ? []
      : [`${kubectl} delete pvc --ignore-not-found ${claims.join(" ")}`]),
  ];
}
