/**
 * The etcd version that Quorate reports. Clients and kubeadm refuse old versions, and Kubernetes
 * uses watch progress requests only with recent ones. The string has no suffix such as "-quorate",
 * because Patroni parses each part as a number.
 */
export const ETCD_VERSION = "3.7.1";

/**
 * The cluster version and storage version that Quorate reports. As in etcd, their patch number is
 * always 0.
 */
export const ETCD_MINOR_VERSION = "3.7.0";
