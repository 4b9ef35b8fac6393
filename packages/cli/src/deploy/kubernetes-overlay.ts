import type { GeneratedFile } from "./deployment.ts";
import { KUBERNETES_FILE, OVERLAY_FILE, POD_DEFAULTS, ROLLOUT_FILE } from "./kubernetes.ts";
import { itemIn } from "./yaml-item.ts";

const POD = "/spec/template/spec";
const CLAIM = "/spec/volumeClaimTemplates/0/spec";

/**
 * The user's Kustomize overlay. It takes over the values that were edited in `base`, the folder's
 * earlier manifests. Its other lines are comments, so that they override no later edit of the base.
 */
export function overlayFile(clusterId: string, base: string): GeneratedFile {
  const container = itemIn(base, "containers", "quorate");
  const claim = itemIn(base, "volumeClaimTemplates", "data");
  const line = (path: string, key: string, usual: string | null): string => {
    const code = path.startsWith(CLAIM) ? claim : container;
    const found = new RegExp(String.raw`\b${key}: *([^\s,}]+)`, "u").exec(code)?.[1] ?? usual;
    return `${found === usual ? "# " : ""}- { op: add, path: ${path}, value: ${found ?? "fast"} }`;
  };
  const memory = (kind: string): string =>
    line(
      `${POD}/containers/0/resources/${kind}/memory`,
      `${kind}:[^]*?memory`,
      POD_DEFAULTS.memory,
    );
  const text = `# This file is yours: quorate new never changes it. Apply a change with ${ROLLOUT_FILE}.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ${KUBERNETES_FILE}
patches:
  - target: { kind: StatefulSet, name: ${JSON.stringify(clusterId)} }
    patch: |
      - { op: test, path: ${POD}/containers/0/name, value: quorate }

      # Memory. The store's quota follows the limit: 234 MiB for 1Gi.
      ${memory("requests")}
      ${memory("limits")}

      # Storage. Choose it before the first start, because Kubernetes refuses to change it.
      ${line(`${CLAIM}/storageClassName`, "storageClassName", null)}
      ${line(`${CLAIM}/resources/requests/storage`, "storage", POD_DEFAULTS.storage)}

  # For OpenShift, which assigns the user and the group itself. It covers the nodes and the archiver.
  # - { target: { kind: "StatefulSet|Deployment", name: "${clusterId}(-archiver)?" }, patch: "- { op: remove, path: ${POD}/securityContext/fsGroup }" }
`;
  return { path: OVERLAY_FILE, text, mustBeCurrent: false, belongsToUser: true };
}

/** Warnings about flags that `overlay` may override. Only Kustomize could tell for certain. */
export function overrideWarnings(
  overlay: string,
  flags: { readonly image?: string; readonly nodes?: number },
): string[] {
  const code = overlay.replaceAll(/#.*/gu, "");
  const warning = (what: string, flag: string): string =>
    `${OVERLAY_FILE} sets ${what}, which overrides ${flag}: change or remove it there before you follow the steps`;
  return [
    ...(flags.image !== undefined && /\bimages?:|\/image\b/u.test(code)
      ? [warning("an image", "--image")]
      : []),
    ...(flags.nodes !== undefined && /\breplicas\b/u.test(code) ? [warning("replicas", "-n")] : []),
  ];
}
