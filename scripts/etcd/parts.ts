import { ETCDCTL } from "./etcdctl/etcdctl.ts";
import { COREDNS } from "./coredns.ts";
import { GUIDE } from "./guide.ts";
import { IMPORT } from "./import.ts";
import { KUBERNETES } from "./kubernetes.ts";
import { MAKE_MIRROR } from "./make-mirror.ts";
import { NPM_ETCD3 } from "./npm-etcd3.ts";
import { PATRONI } from "./patroni.ts";
import { PYTHON_ETCD3 } from "./python-etcd3.ts";
import { RECORDING } from "./recording.ts";
import { REQUESTS } from "./requests.ts";
import type { ProgramProof } from "./testbed.ts";
import { TRAEFIK } from "./traefik.ts";
import { VAULT } from "./vault.ts";

export const PARTS: readonly ProgramProof[] = [
  GUIDE,
  ETCDCTL,
  REQUESTS,
  RECORDING,
  IMPORT,
  MAKE_MIRROR,
  NPM_ETCD3,
  PYTHON_ETCD3,
  PATRONI,
  TRAEFIK,
  COREDNS,
  VAULT,
  KUBERNETES,
];
