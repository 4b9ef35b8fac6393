import { isDeepStrictEqual } from "node:util";

import { formatAddress } from "@quorate/wire/net";

import { computeChecksum } from "./checksum-line.ts";
import type { Deployment } from "./deployment.ts";
import { HTTP_PORT } from "./deployment.ts";
import { hostOf } from "./host-list.ts";
import { httpPortOf } from "./systemd.ts";

/** The inputs from which a deployment folder's files were generated. */
interface GeneratorInputs {
  readonly deployment: Deployment;
  readonly settings: Readonly<Record<string, unknown>>;
  readonly keyOwner: string;
}

/**
 * Checksums of the deployment files that release 0.2.0 generated. They were computed after
 * replacing each cluster-specific part of the file with `@`.
 */
const LEGACY_FILE_CHECKSUMS: Readonly<Record<string, string>> = {
  "compose.yaml": "a3e2025529f25ba0",
  "image/Dockerfile": "46d4ed424df44195",
  "kubernetes.yaml": "cbaaaf03b1bbb0c3",
  "monitoring/alerts.yml": "e41b8e9f3a9c4124",
  "monitoring/dashboard.json": "3dfc86ef6a7ba15d",
  "monitoring/prometheus.yml": "3048993d022a2d37",
  "quorate.service": "2093dc982ba1ef5d",
};

/**
 * Whether `text` is exactly what release 0.2.0 generated for this folder. Later releases put a
 * checksum line in each file to detect edits, but 0.2.0 did not. So this function replaces the
 * cluster-specific values with `@`, and compares the result's checksum with
 * {@link LEGACY_FILE_CHECKSUMS}. Only the expected values are replaced, so a changed port or owner
 * counts as an edit.
 */
export function isUneditedLegacyFile(path: string, text: string, inputs: GeneratorInputs): boolean {
  const checksumKey = path.endsWith(".service") ? "quorate.service" : path;
  const masked = clusterSpecificParts(path, text, inputs).reduce(
    (rest, part) => rest.replaceAll(part, "@"),
    text,
  );
  return computeChecksum(masked) === LEGACY_FILE_CHECKSUMS[checksumKey];
}

function clusterSpecificParts(path: string, text: string, inputs: GeneratorInputs): string[] {
  if (path.endsWith(".service")) {
    return systemdUnitParts(path.replace(/\.service$/u, ""), text, inputs);
  }
  if (path === "compose.yaml") return composeParts(inputs);
  if (path === "kubernetes.yaml") return kubernetesManifestParts(text, inputs);
  return path === "monitoring/prometheus.yml" ? prometheusParts(inputs) : [];
}

function systemdUnitParts(unit: string, text: string, { deployment }: GeneratorInputs): string[] {
  const nodeOfUnit = deployment.nodes.find(({ name }) => unit === `quorate-${name}`);
  // A changed etcd API port does not count as an edit, because regenerating the systemd unit keeps
  // that port.
  const etcdListenFlag = / --etcd-listen \d+/u.exec(text)?.[0] ?? "";
  const flags =
    nodeOfUnit === undefined
      ? ""
      : ` --name ${nodeOfUnit.name} --data-dir /var/lib/${unit}${etcdListenFlag}`;
  return [
    `}/quorate.json${flags}\n`,
    ...(nodeOfUnit === undefined ? deployment.nodes : [nodeOfUnit]).map(
      (node) => `LISTEN=${httpPortOf(node, deployment)}\n`,
    ),
    `=${unit}\n`,
    `/${unit}\n`,
  ];
}

function composeParts({ deployment: { clusterId, nodes }, keyOwner }: GeneratorInputs): string[] {
  const services = nodes.map(
    ({ name }) => `  ${name}:
    <<: *container
    restart: unless-stopped
    environment:
      QUORATED_NAME: ${name}
      QUORATED_HTTP_LISTEN: "7081"
    healthcheck: *ready
    volumes:
      - .:/etc/quorate:ro
      - ${name}:/var/lib/quorate
`,
  );
  return [
    `name: "${clusterId.toLowerCase().replaceAll(".", "-")}"`,
    `user: "${keyOwner}"`,
    services.join("\n"),
    nodes.map(({ name }) => `  ${name}:\n`).join(""),
  ];
}

function kubernetesManifestParts(
  text: string,
  { deployment, settings }: GeneratorInputs,
): string[] {
  const { clusterId, nodes } = deployment;
  const configMapJson = /^ {4}\{\n.*?^ {4}\}\n/msu.exec(text)?.[0];
  const image = /^ +image: ".*"$/mu.exec(text)?.[0];
  if (
    configMapJson === undefined ||
    image === undefined ||
    !isSubsetOfSettings(configMapJson, settings)
  ) {
    return [];
  }
  const etcdPort = /"etcd-listen": "?(?:.*:)?(\d+)/u.exec(configMapJson)?.[1];
  const portLines = (field: string, indent: string): string =>
    `${field}: 7081 }${etcdPort === undefined ? "" : `\n${indent}- { name: etcd, ${field}: ${etcdPort} }`}`;
  return [
    configMapJson,
    image,
    `namespace: "${nodes[0]?.address.split(".")[2]}"`,
    ...["name", "instance", "serviceName"].map((field) => `${field}: "${clusterId}"`),
    `replicas: ${nodes.length}\n`,
    portLines("port", " ".repeat(4)),
    portLines("containerPort", " ".repeat(12)),
  ];
}

/**
 * Whether every setting in the ConfigMap has the same value in `settings`, the deployment's
 * configuration file. If not, the user has edited the ConfigMap, and regenerating it would lose the
 * edit.
 */
function isSubsetOfSettings(configMapJson: string, settings: GeneratorInputs["settings"]): boolean {
  try {
    const entries = Object.entries(JSON.parse(configMapJson) as object);
    return entries.every(([name, value]) => isDeepStrictEqual(value, settings[name]));
  } catch {
    return false;
  }
}

function prometheusParts({ deployment, settings }: GeneratorInputs): string[] {
  const isContainer = settings["data-dir"] === "/var/lib/quorate/data";
  const targets = deployment.nodes.map((node) => {
    const port = isContainer ? HTTP_PORT : httpPortOf(node, deployment);
    return `          - "${formatAddress({ host: hostOf(node), port })}"\n`;
  });
  return [`"quorate-${deployment.clusterId}"`, targets.join("")];
}
