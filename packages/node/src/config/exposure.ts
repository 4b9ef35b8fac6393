import { isLoopbackHost, parseAddress } from "@quorate/wire/net";
import type { ConfigFault } from "./config-error.ts";
import type { SettingValues } from "./settings.ts";
import { ownAddressIn } from "./start-mode.ts";

type Values = Partial<SettingValues>;

/**
 * A port beyond loopback needs `secure` or `insecure`. Only the settings count, and neither the
 * data nor DNS, so that `--check-config` and every later start get the same answer.
 */
export function checkExposure(values: Values): ConfigFault[] {
  const { isSecure = false, isInsecure = false, etcdListen = "" } = values;
  if (isSecure && isInsecure) {
    const remedy = "leave out insecure";
    return [{ key: "insecure", problem: "cannot be set together with secure", remedy }];
  }
  if (isSecure || isInsecure) return [];
  const exposed = [...possibleListenAddresses(values), etcdListen].find((text) => {
    const address = parseAddress(text);
    return address !== null && !isLoopbackHost(address.host);
  });
  if (exposed === undefined) return [];
  const problem = `is required to listen at ${exposed}, or whoever can reach it could read and change all data`;
  const remedy =
    (values.clusterKey ?? values.cert) === undefined
      ? "--secure --cluster-key FILE, from quorate key create; or --insecure, on a network that you trust"
      : "--secure, which requires TLS and authentication; or --insecure, until the cluster has moved to them";
  return [{ key: "secure", problem, remedy }];
}

/** With `auto-join` and no name, the node finds out only at its start which address is its own. */
function possibleListenAddresses(values: Values): string[] {
  const { nodeId, listenAddress, advertiseAddress = "", initialCluster = [] } = values;
  if (listenAddress !== undefined) return [listenAddress];
  if (nodeId !== undefined) return [ownAddressIn(initialCluster, nodeId) ?? advertiseAddress];
  return [advertiseAddress, ...initialCluster.map(({ address }) => address)];
}
