/**
 * The etcd version that Quorate reports. Clients and kubeadm refuse old versions, and Kubernetes
 * uses watch progress requests only with recent ones. It has no suffix, because Patroni parses it
 * as numbers.
 */
export const ETCD_VERSION = "3.7.1";

/**
 * The cluster version and storage version that Quorate reports. As in etcd, their patch number is
 * always 0.
 */
export const ETCD_MINOR_VERSION = "3.7.0";
