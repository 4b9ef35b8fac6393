// npm run prove -- deploy runs these files under Kubernetes' controllers.
import assert from "node:assert/strict";
import { test } from "node:test";

import {
  kubernetesFile,
  overlayFile,
  parseKubernetesTarget,
  planPods,
} from "../../src/deploy/kubernetes.ts";

function manifests(settings: object = {}, count = 3): string {
  const nodes = planPods("prod", "shop", count);
  const configuration = { "cluster-key": "cluster.key", "initial-cluster": nodes, ...settings };
  return kubernetesFile(
    { clusterId: "prod", nodes, etcdPort: null },
    { namespace: "shop", image: "quorate:a" },
    JSON.stringify(configuration),
  ).text;
}

test("kubernetes: updates use OnDelete, and the disruption budget keeps a majority at every cluster size", () => {
  assert.match(manifests(), /updateStrategy: \{ type: OnDelete,/u);
  assert.doesNotMatch(manifests(), /runAsUser|runAsGroup/u);
  const percent = Number(/minAvailable: (\d+)%/u.exec(manifests())?.[1]);
  for (let count = 1; count <= 99; count += 1) {
    const kept = Math.ceil((count * percent) / 100);
    assert.ok(kept > count / 2, `${count} pods lose their quorum`);
    assert.ok(count < 3 || kept < count, `${count} pods cannot be drained`);
  }
});

test("kubernetes: the manifests set QUORATE_HOLD_UPGRADES=true", () => {
  assert.match(manifests(), /name: QUORATE_HOLD_UPGRADES, value: "true"/u);
});

test("kubernetes: the pod template changes with the settings, but not with the number of nodes", () => {
  const template = (text: string): string => text.slice(text.indexOf("  template:"));
  assert.equal(template(manifests({}, 5)), template(manifests()));
  assert.notEqual(template(manifests({ "log-level": "debug" })), template(manifests()));
});

test("kubernetes: the TLS names include the client Service as well as the configured names", () => {
  const names = (settings: object): string =>
    /QUORATED_TLS_NAMES, value: "(.*)"/u.exec(manifests(settings))?.[1] ?? "missing";
  for (const own of ["a.example,b.example", ["a.example", "b.example"]]) {
    assert.match(names({ "tls-names": own }), /^a\.example,b\.example,.*,prod-client\.shop\.svc,/u);
  }
  assert.equal(names({ "cluster-key": undefined }), "");
});

test("kubernetes: only settings that the user changed in the base manifest are copied into a new overlay", () => {
  const changes = (base: string): string[] =>
    [...overlayFile("prod", base).text.matchAll(/^ +- .* path: \S+\/(\w+\/\w+), value: (\S+)/gmu)]
      .map(([, field, value]) => `${field} ${value}`)
      .slice(1);
  assert.deepEqual(changes(""), []);
  assert.deepEqual(changes(manifests()), []);
  const edited = manifests()
    .replace(/( +)limits: .*/u, "$1limits:\n$1  cpu: 2\n$1  memory: 4Gi # was memory: 1Gi")
    .replace("storage: 10Gi }", 'storage: 50Gi }\n        storageClassName: "ssd"');
  assert.deepEqual(changes(edited), [
    "limits/memory 4Gi",
    'spec/storageClassName "ssd"',
    "requests/storage 50Gi",
  ]);
  const other = `        - name: other
          image: busybox
          resources: { requests: { memory: 8Mi, ephemeral-storage: 1Gi }, limits: { memory: 8Mi } }
`;
  const crowded = manifests()
    .replace("limits: { memory: 1Gi", "limits: { memory: 4Gi")
    .replace("      containers:\n", `      initContainers:\n${other}$&${other}`)
    .replace("volumeClaimTemplates:\n", "$&    - spec: { storageClassName: slow }\n");
  assert.deepEqual(changes(crowded), ["limits/memory 4Gi"]);
  assert.equal(parseKubernetesTarget(crowded).image, "quorate:a");
});
