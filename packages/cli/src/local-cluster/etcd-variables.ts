import { quoteForShell } from "../shell/shell-word.ts";
import { caPathOf, type ClusterFile, etcdUrlOf, keyPathOf } from "./folders/stored-cluster.ts";

/** The URLs at which the nodes serve etcd's API. Empty if they do not. */
export function etcdEndpointsOf(file: ClusterFile): string[] {
  return file.nodes.flatMap((node) => etcdUrlOf(file, node) ?? []);
}

/** The shell command that points etcdctl at the cluster, as its admin. Null without etcd's API. */
export function etcdctlExport(file: ClusterFile): string | null {
  return exportCommand(etcdEndpointsOf(file), keyPathOf(file));
}

/** Like {@link etcdctlExport}, but also for a cluster that is not local. */
export function exportCommand(endpoints: readonly string[], keyPath: string | null): string | null {
  if (endpoints.length === 0) return null;
  // The cluster key file holds both the admin's certificate and its private key, so the same path
  // is used for ETCDCTL_CERT and ETCDCTL_KEY.
  const files = keyPath === null ? {} : { CACERT: caPathOf(keyPath), CERT: keyPath, KEY: keyPath };
  const tls = Object.entries(files).map(([name, path]) => `ETCDCTL_${name}=${quoteForShell(path)}`);
  return [`export ETCDCTL_ENDPOINTS=${quoteForShell(endpoints.join(","))}`, ...tls].join(" ");
}
