/* Who may do what. The native protocol and etcd's API are both tested against this table. */
import type { ClientRequest } from "@quorate/wire";
import { BUILT_IN_ROLES } from "@quorate/wire";
import type { TlsMaterial } from "@quorate/wire/net";
import { issueNodeCertificate, issueUserCertificate } from "@quorate/wire/pki";
import { bytes } from "../server/raw-client.ts";
import { KEY } from "./secure-servers.ts";
import { ADMIN, ANONYMOUS, type UsersCluster } from "./users-cluster.ts";

const USERS = ["plain", "writer", ...BUILT_IN_ROLES].filter((name) => name !== "root");
const MONITORS = ["monitor", "operator", "faults"];
const READERS = ["writer", "backup"];

/** They affect only the caller's own connection. passwords.test.ts covers Authenticate. */
type Open = "Authenticate" | "Cancel" | "EnableForwarding";

/**
 * Who may send each request, besides root and the admin. `plain` has no role. `writer` may read and write the
 * samples' key, which is attached to their lease. `member` and `stranger` are nodes.
 */
export const ALLOWED: Readonly<Record<Exclude<ClientRequest["type"], Open>, readonly string[]>> = {
  Get: READERS,
  Range: READERS,
  Folders: READERS,
  History: READERS,
  RevisionAt: USERS,
  Watch: READERS,
  Txn: READERS,
  Put: ["writer"],
  Delete: ["writer"],
  LeaseGrant: USERS,
  LeaseKeepAlive: ["writer"],
  LeaseRevoke: ["writer"],
  LeaseTimeToLive: READERS,
  Leases: READERS,
  OpenSession: USERS,
  KeepSession: USERS,
  CloseSession: USERS,
  ReadAccess: USERS,
  Status: [...USERS, "member", "stranger"],
  Subscribe: MONITORS,
  Measure: MONITORS,
  Compact: ["operator"],
  RaiseRevision: ["operator"],
  MoveLeader: ["operator"],
  FinishUpgrade: ["operator"],
  ChangeMembers: ["operator"],
  SetFaults: ["faults"],
  ExpireTimer: ["faults"],
  AimFault: ["faults"],
  Apply: ["application"],
  Query: ["application"],
  OpenBackup: ["backup"],
  ReadBackup: ["backup"],
  ReadEntries: ["backup"],
  CloseBackup: ["backup"],
  BusiestClients: [],
  ReadLog: [],
  Reload: [],
  ReloadStep: [],
  ReadListing: [],
  ReadTrace: [],
  ChangeAccess: [],
  Found: [],
  Recover: [],
  ReadCopy: [],
  Upload: [],
  // In the name of `member`.
  Join: ["member"],
  // Last, because it changes the caller.
  ActAs: ["member"],
};

export async function callersOf(cluster: UsersCluster): Promise<Map<string, TlsMaterial>> {
  const callers = new Map<string, TlsMaterial>([
    ["anonymous", ANONYMOUS],
    ["admin", ADMIN],
    ["member", await issueNodeCertificate(KEY, { name: "n1" })],
    ["stranger", await issueNodeCertificate(KEY, { name: "n9" })],
    ["plain", await cluster.addUser("plain")],
    ["writer", await cluster.addUser("writer")],
    // Signed by the cluster's CA, but never recorded for this user.
    ["unrecorded", await issueUserCertificate(KEY, { name: "root" })],
  ]);
  for (const role of BUILT_IN_ROLES) {
    callers.set(role, await cluster.addUser(role, { roles: [role] }));
  }
  const revoked = await cluster.addUser("revoked", { roles: ["root"] });
  const permission = { type: "readwrite", key: bytes("k"), rangeEnd: bytes("") } as const;
  await cluster.change(
    { kind: "revokeCertificate", user: "revoked", serial: revoked.record.serial },
    { kind: "addRole", role: "k" },
    { kind: "grantPermission", role: "k", permission },
    { kind: "grantRole", user: "writer", role: "k" },
  );
  return callers.set("revoked", revoked);
}
