import type { GeneratedFile } from "./deployment.ts";
import { ROLLOUT_FILE } from "./kubernetes.ts";

export const GUARD_FILE = "guard.yaml";

/**
 * The annotation that permits one scale-down of the StatefulSet, which the admission policy
 * otherwise rejects. Its value must equal the StatefulSet's current generation, so a leftover
 * annotation cannot allow a later scale-down.
 */
export const SHRINK_ANNOTATION = "quorate/members-removed-at";

/**
 * Generates admission policies that reject scaling down, and warn when the pod template changes.
 * The policies are cluster-scoped resources. They are kept out of the Kustomize base, so that
 * applying the base needs permissions only within its namespace.
 */
export function guardFile(clusterId: string, namespace: string): GeneratedFile {
  const policy = (purpose: string, resources: string, action: string, rule: string): string => {
    const name = `quorate-${purpose}.${namespace}.${clusterId}`;
    return `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: ${name} }
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: ${JSON.stringify(namespace)} }
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [${resources}]
        resourceNames: [${JSON.stringify(clusterId)}]
  validations:
${rule}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: ${name} }
spec: { policyName: ${name}, validationActions: [${action}] }
`;
  };
  const noScaleDownRule = `    - expression: >-
        object.spec.?replicas.orValue(0) >= oldObject.spec.?replicas.orValue(0) ||
        object.metadata.?annotations[?'${SHRINK_ANNOTATION}'].orValue('') ==
        string(oldObject.metadata.?generation.orValue(0))
      message: >-
        Fewer pods could cost the quorum, because their nodes would remain members.
        Run quorate new --update -n COUNT, and follow its steps.
        To stop all pods, delete the StatefulSet, which keeps the volumes.`;
  const unchangedTemplateRule = `    - expression: object.spec.template == oldObject.spec.template
      message: Running pods get this change only when ${ROLLOUT_FILE} replaces them.`;
  const text = `# Needs Kubernetes 1.30 and the rights of a cluster administrator.
${policy("scale", "statefulsets, statefulsets/scale", "Deny", noScaleDownRule)}---
${policy("rollout", "statefulsets", "Warn", unchangedTemplateRule)}`;
  return { path: GUARD_FILE, text, blocksUpdateIfEdited: true };
}
