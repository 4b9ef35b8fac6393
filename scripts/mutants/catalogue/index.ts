import type { Mutant } from "../mutant.ts";
import { APPLICATION_MUTANTS } from "./applications.ts";
import { AUTO_JOIN_MUTANTS } from "./auto-join.ts";
import { COPY_MUTANTS } from "./copies.ts";
import { COUNTER_MUTANTS } from "./counters.ts";
import { DATA_SAFETY_MUTANTS } from "./data-safety.ts";
import { ELECTION_MUTANTS } from "./elections.ts";
import { ETCD_API_MUTANTS } from "./etcd-api.ts";
import { EXPIRY_MUTANTS } from "./expiry.ts";
import { scenarioMutants } from "./textbook-scenarios.ts";
import { GENERATED_REQUEST_MUTANTS } from "./generated-requests.ts";
import { LOG_READ_MUTANTS } from "./log-reads.ts";
import { MEMBER_MUTANTS } from "./members.ts";
import { MIRROR_MUTANTS } from "./mirrors.ts";
import { MISSED_BUG_MUTANTS } from "./missed-bugs.ts";
import { PAST_BUG_MUTANTS } from "./past-bugs.ts";
import { PERMISSION_MUTANTS } from "./permissions.ts";
import { RARE_INTERLEAVING_MUTANTS } from "./rare-interleavings.ts";
import { RECOVERY_MUTANTS } from "./recovery.ts";
import { REPLICATION_MUTANTS } from "./replication.ts";
import { SICK_MEMBER_MUTANTS } from "./sick-members.ts";
import { SIMULATED_ETCD_MUTANTS } from "./simulated-etcd.ts";
import { SIMULATOR_MUTANTS } from "./simulator.ts";
import { SNAPSHOT_AND_READ_MUTANTS } from "./snapshots-and-reads.ts";
import { STATE_MACHINE_MUTANTS } from "./state-machines.ts";
import { STORAGE_MUTANTS } from "./storage.ts";
import { STORE_MUTANTS } from "./store.ts";
import { THIN_LINK_MUTANTS } from "./thin-links.ts";

const OF_RULES: readonly Mutant[] = [
  ...ELECTION_MUTANTS,
  ...REPLICATION_MUTANTS,
  ...MEMBER_MUTANTS,
  ...SNAPSHOT_AND_READ_MUTANTS,
  ...STORAGE_MUTANTS,
  ...LOG_READ_MUTANTS,
  ...RARE_INTERLEAVING_MUTANTS,
  ...SIMULATOR_MUTANTS,
  ...STORE_MUTANTS,
  ...EXPIRY_MUTANTS,
  ...COUNTER_MUTANTS,
  ...GENERATED_REQUEST_MUTANTS,
  ...APPLICATION_MUTANTS,
  ...STATE_MACHINE_MUTANTS,
  ...MIRROR_MUTANTS,
  ...SICK_MEMBER_MUTANTS,
  ...PERMISSION_MUTANTS,
  ...MISSED_BUG_MUTANTS,
  ...THIN_LINK_MUTANTS,
  ...AUTO_JOIN_MUTANTS,
  ...COPY_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...ETCD_API_MUTANTS,
  ...SIMULATED_ETCD_MUTANTS,
  ...PAST_BUG_MUTANTS,
  ...DATA_SAFETY_MUTANTS,
];

/** One break of each rule and row of docs/internals/raft-rules.md, and some of what judges the others. */
export const MUTANTS: readonly Mutant[] = [...OF_RULES, ...scenarioMutants(OF_RULES)];
