/**
 * The etcd version that Quorate reports. Clients and kubeadm refuse old versions, and Kubernetes
 * uses watch progress requests only with recent ones. It has no suffix, because Patroni parses it
 * as numbers.
 */
export const ETCD_VERSION = "3.7.1";

/** etcd's versions of a cluster and of its storage leave out the patch level. */
export const ETCD_MINOR_VERSION = "3.7.0";
