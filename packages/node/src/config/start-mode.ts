import { formatAddress, parseAddress } from "@quorate/wire/net";
import type { ConfigFault } from "./config-error.ts";
import type { Member } from "./initial-cluster.ts";
import { show } from "./parsed.ts";
import type { SettingValues } from "./settings.ts";

/**
 * The longest node name with `auto-join`. Joining appends a suffix of 7 characters to form the
 * member id, which may have at most 64.
 */
const AUTO_JOIN_NAME_MAX_LENGTH = 57;

type Values = Partial<SettingValues>;

/**
 * Validates `bootstrap`, `join` and `auto-join`, and checks that the node can determine its own
 * address.
 */
export function checkStartMode(values: Values): ConfigFault[] {
  return [
    ...checkNodeIsListed(values),
    ...checkConflictingModes(values),
    ...checkNameLengths(values),
  ];
}

/**
 * The address of the node `name` according to `members`, or null. A pod that was added by scaling
 * up a Kubernetes StatefulSet is not in `members`, so its address is derived from the first pod's:
 * if `prod-0` is at `prod-0.DOMAIN`, then `prod-3` is at `prod-3.DOMAIN`.
 */
export function ownAddressIn(members: readonly Member[], name: string): string | null {
  const listed = members.find(({ id }) => id === name);
  if (listed !== undefined) return listed.address;
  const firstPod = name.replace(/-\d+$/u, "-0");
  const firstPodAddress = parseAddress(members.find(({ id }) => id === firstPod)?.address ?? "");
  if (firstPodAddress === null || !firstPodAddress.host.startsWith(`${firstPod}.`)) return null;
  return formatAddress({
    host: name + firstPodAddress.host.slice(firstPod.length),
    port: firstPodAddress.port,
  });
}

function checkNodeIsListed(values: Values): ConfigFault[] {
  const { nodeId: name, advertiseAddress: advertise, initialCluster: members } = values;
  if (name === undefined || members === undefined) return [];
  if (members.some(({ id }) => id === name)) return [];
  const isAutoJoin = values.autoJoin === true;
  if (isAutoJoin && (advertise ?? ownAddressIn(members, name)) !== null) return [];
  const advice = `add ${name}=host:port, or set name to one of ${members.map(({ id }) => id).join(", ")}`;
  return [
    {
      key: "initial-cluster",
      problem: `does not include this node, ${show(name)}`,
      remedy: isAutoJoin ? `--advertise HOST:PORT for a new member; or ${advice}` : advice,
    },
  ];
}

function checkConflictingModes(values: Values): ConfigFault[] {
  const { bootstrap = false, join = false } = values;
  if (values.autoJoin === true && (bootstrap || join)) {
    const key = bootstrap ? "bootstrap" : "join";
    const remedy = `leave out ${key}: with auto-join, quorate init creates the cluster and later nodes join by themselves`;
    return [{ key, problem: "cannot be set together with auto-join", remedy }];
  }
  if (!bootstrap || !join) return [];
  return [
    {
      key: "join",
      problem: "cannot be set together with bootstrap",
      remedy: "bootstrap for the first members of a new cluster, join for those added later",
    },
  ];
}

function checkNameLengths(values: Values): ConfigFault[] {
  if (values.autoJoin !== true) return [];
  const { nodeId: name, initialCluster: members = [] } = values;
  const overlongName = [name ?? "", ...members.map(({ id }) => id)].find(
    (candidate) => candidate.length > AUTO_JOIN_NAME_MAX_LENGTH,
  );
  if (overlongName === undefined) return [];
  return [
    {
      key: overlongName === name ? "name" : "initial-cluster",
      problem: `${show(overlongName)} is too long a name for auto-join, which adds a suffix to it`,
      remedy: `at most ${AUTO_JOIN_NAME_MAX_LENGTH} characters`,
    },
  ];
}
