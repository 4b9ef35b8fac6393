/**
 * The release of etcd that this API claims to be. From it on, Kubernetes relies on progress requests.
 * It is only numbers and dots, because Patroni parses it.
 */
export const ETCD_VERSION = "3.5.13";
