import { formatAddress, parseAddress } from "@quorate/wire/net";

import { CommandError } from "../shell/errors.ts";
import type { DeploymentFolder } from "./deployment-folder.ts";
import type { Deployment, PlannedNode } from "./deployment.ts";
import { ETCD_PORT } from "./deployment.ts";
import { hostOf } from "./host-list.ts";

export interface EtcdFlags {
  readonly etcd?: boolean;
  readonly etcdPort?: number;
}

/** The port of etcd's API in the folder's configuration, or null. */
export function etcdPortIn({ settings }: DeploymentFolder): number | null {
  const listen = settings?.["etcd-listen"];
  if (typeof listen === "number") return listen;
  return typeof listen === "string" ? (parseAddress(listen)?.port ?? Number(listen)) : null;
}

/** The port of etcd's API, or null for none. A folder that has the API keeps it. */
export function chooseEtcdPort(flags: EtcdFlags, folder: DeploymentFolder): number | null {
  const before = etcdPortIn(folder);
  if (before !== null && (flags.etcdPort ?? before) !== before) {
    throw new CommandError("localConflict", `${folder.path} has etcd's API at port ${before}`, {
      try: ["edit etcd-listen in its files, and restart the nodes one at a time"],
    });
  }
  return before ?? flags.etcdPort ?? (flags.etcd === true ? ETCD_PORT : null);
}

/** The URLs for etcd's clients. Empty without that API. */
export function etcdUrls(
  { nodes }: Deployment,
  portOf: (node: PlannedNode) => number | null,
): string[] {
  return nodes.flatMap((node) => {
    const port = portOf(node);
    return port === null ? [] : `https://${formatAddress({ host: hostOf(node), port })}`;
  });
}
