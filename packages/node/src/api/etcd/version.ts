/**
 * The release of etcd whose API this is. Clients and kubeadm refuse old releases, and Kubernetes relies on
 * progress requests only from certain ones on. It is only numbers and dots, because Patroni parses it.
 */
export const ETCD_VERSION = "3.7.1";

/** etcd's versions of a cluster and of its storage leave out the patch level. */
export const ETCD_MINOR_VERSION = "3.7.0";
