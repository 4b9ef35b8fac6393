import { isIP } from "node:net";

import { isIdentifier, nameOfMember } from "@quorate/wire";
import { type Address, formatAddress, parseAddress } from "@quorate/wire/net";

import { CommandError } from "../shell/errors.ts";
import { DEFAULT_PORT, type PlannedNode } from "./deployment.ts";

const HOST_NAME_PATTERN = /^(?!-)[\w-]{1,63}(?:\.(?!-)[\w-]{1,63})*\.?$/u;
const HOST_EXAMPLES = ["db1.example", "10.0.0.1:7001", "n1=[2001:db8::1]:7001"];

/**
 * Parses `[NODE=]HOST[:PORT]` arguments. An argument without `NODE=` gets the name of the node in
 * `existingNodes` that has the same address. If there is none, it gets the next free name of the
 * form n1, n2, …
 * @throws CommandError `usage`.
 */
export function parseHosts(
  hostArgs: readonly string[],
  existingNodes: readonly PlannedNode[] = [],
): PlannedNode[] {
  const parsedHosts = hostArgs.flatMap((hostArg) => hostArg.split(",")).map(parseHost);
  const usedNames = new Set([...parsedHosts, ...existingNodes].map(({ name }) => name));
  // Number new nodes from the highest number in use, so that a gap left by a removed node is not
  // filled with its old name.
  let lastNodeNumber = Math.max(
    0,
    ...existingNodes.map(({ name }) => Number(/^n(\d+)$/u.exec(name)?.[1] ?? 0)),
  );
  const unusedName = (): string => {
    do lastNodeNumber += 1;
    while (usedNames.has(`n${lastNodeNumber}`));
    return `n${lastNodeNumber}`;
  };
  const nodes = parsedHosts.map(({ name, address }) => ({
    name: name ?? existingNodes.find((node) => node.address === address)?.name ?? unusedName(),
    address,
  }));
  rejectDuplicates(nodes);
  rejectMixedLoopback(nodes);
  return nodes;
}

export function hostOf({ address }: PlannedNode): string {
  return parseAddress(address)?.host ?? address;
}

/** Identifies a node's machine. All loopback addresses count as the same machine. */
export function machineOf(node: PlannedNode): string {
  return isLoopback(node) ? "localhost" : hostOf(node);
}

export function isLoopback(node: PlannedNode): boolean {
  return /^(?:127\.[\d.]+|::1|localhost)$/u.test(hostOf(node));
}

/**
 * Parses one `[NODE=]HOST[:PORT]`. A node that joins a running cluster gets an id made of its name
 * and a suffix such as `.abcdef`. The name must therefore leave room for that suffix, and must not
 * end in one itself.
 */
function parseHost(hostArg: string): { name: string | null; address: string } {
  const equalsIndex = hostArg.indexOf("=");
  const name = equalsIndex === -1 ? null : hostArg.slice(0, equalsIndex);
  if (name !== null && (!isIdentifier(`${name}.abcdef`) || nameOfMember(name) !== name)) {
    throw new CommandError("usage", `"${name}" is not a valid node name`, {
      why: [
        "a name has 1 to 57 characters (A-Z a-z 0-9 . _ -), and starts with a letter or digit",
        "it cannot end in a dot and six hexadecimal digits, which mark a node that joined later",
      ],
      try: [`n1=${hostArg.slice(equalsIndex + 1)}`],
    });
  }
  const address = normalizeAddress(hostArg.slice(equalsIndex + 1));
  if (address === null || address.port === 0) {
    throw new CommandError("usage", `"${hostArg}" is not [NODE=]HOST[:PORT]`, {
      try: HOST_EXAMPLES,
    });
  }
  if (["0.0.0.0", "::"].includes(address.host)) {
    throw new CommandError("usage", `other nodes cannot connect to ${address.host}`, {
      why: ["give the address at which peers and clients reach the node"],
      try: HOST_EXAMPLES,
    });
  }
  return { name, address: formatAddress(address) };
}

/** Parses an address and normalizes its host, so that duplicates are detected. */
function normalizeAddress(text: string): Address | null {
  const address =
    isIP(text) === 6
      ? { host: text, port: DEFAULT_PORT }
      : (parseAddress(text) ?? parseAddress(`${text}:${DEFAULT_PORT}`));
  if (address === null) return null;
  const { host, port } = address;
  if (isIP(host) === 6) {
    // Rejects an IPv6 zone (`%eth0`): it names an interface of one machine, and means nothing on
    // the others.
    const canonicalHost = URL.parse(`tcp://[${host}]`)?.hostname.slice(1, -1);
    return canonicalHost === undefined ? null : { host: canonicalHost, port };
  }
  const isValid = /^[\d.]+$/u.test(host) ? isIP(host) === 4 : HOST_NAME_PATTERN.test(host);
  return isValid ? { host: host.toLowerCase(), port } : null;
}

function rejectDuplicates(nodes: readonly PlannedNode[]): void {
  for (const [index, node] of nodes.entries()) {
    const earlier = nodes.slice(0, index);
    if (earlier.some(({ address }) => address === node.address)) {
      const [host, port] = [hostOf(node), parseAddress(node.address)?.port ?? DEFAULT_PORT];
      throw new CommandError("usage", `${node.address} is listed twice`, {
        why: ["nodes on the same host need different ports"],
        try: [`${node.address} ${formatAddress({ host, port: port + 1 })}`],
      });
    }
    if (earlier.some(({ name }) => name === node.name)) {
      throw new CommandError("usage", `two nodes are named ${node.name}`);
    }
  }
}

function rejectMixedLoopback(nodes: readonly PlannedNode[]): void {
  const [local, remote] = [nodes.find(isLoopback), nodes.find((node) => !isLoopback(node))];
  if (local === undefined || remote === undefined) return;
  throw new CommandError("usage", `${remote.address} cannot connect to ${local.address}`, {
    why: ["a loopback address works only if all nodes have one"],
  });
}

/**
 * Warnings about node counts and shared hosts that make the cluster less fault-tolerant than its
 * size suggests.
 */
export function layoutWarnings(nodes: readonly PlannedNode[]): string[] {
  const count = nodes.length;
  const warnings: string[] = [];
  if (count <= 2) {
    warnings.push(`a cluster of ${count} stops when any node fails; 3 nodes tolerate one failure`);
  } else if (count % 2 === 0) {
    warnings.push(`${count} nodes tolerate no more failures than ${count - 1}`);
  }
  for (const [machine, colocated] of Map.groupBy(nodes, machineOf)) {
    if (colocated.length === 1) continue;
    const hostFailureLosesQuorum = colocated.length * 2 >= count;
    const names = colocated.map(({ name }) => name).join(", ");
    const effect = hostFailureLosesQuorum
      ? "the cluster stops when it fails"
      : "they fail together";
    warnings.push(`${names} share the host ${machine}: ${effect}`);
  }
  return warnings;
}
