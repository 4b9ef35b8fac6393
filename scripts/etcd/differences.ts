/*
 * Every known difference between Quorate and etcd's API. The comment above each entry gives the
 * reason for it. `npm run fix` generates a section of docs/reference/etcd.md from this list, and
 * the proofs accept a difference only by its name here.
 */

/** Markdown, with links relative to that page. */
type Difference = readonly [topic: string, what: string];

export type DifferenceName = keyof typeof DIFFERENCES;

export const DIFFERENCES = {
  // A large write delays later ones, and all data must fit in memory.
  limits: [
    "Keys",
    "Keys, leases, and what one write scans and returns have [limits](limits.md). A larger write is refused as a whole.",
  ],
  // No client can exhaust a node.
  memory: [
    "Keys",
    "A call or a watch can wait for [memory](../guides/etcd-api.md#what-a-client-can-cost), or fail without it.",
  ],
  // History is in memory, and is freed in the background.
  compaction: [
    "Keys",
    "Quorate [compacts by itself](../guides/etcd-api.md#watches-and-history). `Compact` ignores `physical`, and `defrag` does nothing.",
  ],
  // etcd may serve such a transaction from stale state, and fails such a stream.
  consistentReads: [
    "Keys",
    "A transaction with only compares is linearizable. A `RangeStream` survives the compaction of its revision.",
  ],
  // The result is the same on every member.
  sortTies: [
    "Keys",
    "A sort keeps ties in key order. In etcd their order is arbitrary among more than 12 keys.",
  ],
  // Older programs may read the lease.
  keysOnly: [
    "Keys",
    "With `keys_only`, a record has its lease, as in etcd 3.5. etcd 3.7 leaves it out, unless it sorts by value.",
  ],
  // etcd accepts that too, but can crash later.
  putAndOpenDelete: [
    "Keys",
    "A transaction can put a key and also delete a range without an end that contains it.",
  ],
  // Leases run on the cluster's clock.
  leaseClock: [
    "Leases",
    "A new leader does not reset the TTL of leases, but their clock [stops for outages](store.md#leases).",
  ],
  // Such an id is an expiry time, or a lease that unrelated keys share.
  ttlLeaseIds: [
    "Leases",
    "Ids of 16 digits that begin with `771771`, `e7710` or `e7711` belong to [keys with a TTL](store.md#keys-with-a-ttl). They cannot be granted, renewed or revoked, but compares and `ignore_lease` work. `LeaseTimeToLive` of an expiry time gives the time left and no keys, and `LeaseLeases` omits it. etcd's events have no field for a reason, so an expiry looks like any other delete.",
  ],
  // The lock's key also contains a slash and the lease's id.
  lockNames: [
    "Locks",
    "The name of a lock or an election has at most 4,079 bytes, which leaves room in its key for a lease id.",
  ],
  // An earlier call that is cancelled late cannot delete the key.
  lockAgain: [
    "Locks",
    "`Lock` and `Campaign` with a lease that is already in the queue write its key again. It keeps its place.",
  ],
  // Some clients resume after the header's revision.
  eventBatches: [
    "Watches",
    "Revisions are grouped into other responses, whose header has the revision up to which the watch is complete.",
  ],
  // The npm client `etcd3` would throw an empty message.
  compactedWatch: [
    "Watches",
    "The cancellation of a compacted watch has the store's revision and a `cancel_reason`. etcd sends neither.",
  ],
  // The member cannot prove that the watch has missed nothing.
  idleWatch: [
    "Watches",
    "Below an automatic compaction, even an idle watch is cancelled after thousands of deletes next to its keys, and in [a few other cases](../internals/decisions/0044-idle-watches-outlast-compaction.md).",
  ],
  // The previous values are gone, and a watch that follows its client's own put must survive.
  compactedPrevKv: [
    "Watches",
    "At a start revision below an automatic compaction, a put has no `prev_kv`, and a delete cancels a watch with `prev_kv`. At the compacted revision itself, neither has it, as in etcd.",
  ],
  // A watch gets the same events before and after a compaction.
  compactedPut: [
    "Watches",
    "If the compacted revision itself puts a key and then deletes it, a watch gets both events. etcd sends only the delete.",
  ],
  // The stream survives an election.
  leaderlessWatch: [
    "Watches",
    "A watch or keep-alive stream with `hasleader` fails only once its member has had no leader for six election timeouts. etcd refuses a new one at once.",
  ],
  // Clients do not wait in vain, and resume at a recent revision.
  progress: [
    "Watches",
    "A progress request waits for watches that are behind, where etcd drops it. `progress_notify` also reports within 15 s of a write to other keys.",
  ],
  // One response must fit in memory.
  largeRevision: [
    "Watches",
    "Without `fragment`, a [very large revision](../guides/etcd-api.md#watches-and-history) cancels the watch.",
  ],
  // Revoking access takes effect at once.
  revokedWatch: [
    "Watches",
    "A watch ends as soon as its user loses the permission, or the password that it logged in with.",
  ],
  // No secret crosses the network in plaintext.
  tls: [
    "Users",
    "Passwords need TLS, and `auth enable` needs a cluster that [requires it](../guides/certificates.md). With the setting `secure`, `auth disable` is refused.",
  ],
  // Quorate does not use bcrypt.
  passwords: [
    "Users",
    "A password cannot be empty or given as a hash, and can be longer than 72 bytes.",
  ],
  // They appear in certificates and logs.
  names: ["Users", "Names have up to 64 letters, digits and `. _ - @`."],
  // One port serves gRPC and JSON, with no proxy in between.
  certificates: [
    "Users",
    "A certificate names its user in JSON requests too. One from the cluster key must come from `quorate user`.",
  ],
  // It is the number that Quorate's own API reports.
  authRevision: [
    "Users",
    "The `authRevision` of a new cluster is 0, and so is left out. etcd starts at 1.",
  ],
  // An operator or a backup job does not need `root`.
  builtInRoles: [
    "Users",
    "[Six roles](../guides/users.md#share-permissions-with-a-role) are built in. Adding `root`, or a permission to it, changes nothing. Adding another of them fails.",
  ],
  // Access is the same as through Quorate's own API.
  permissions: [
    "Users",
    "Any user may ask for the status. A watch needs permission for its whole range, and a range that can hold no key is judged by other rules. Refusals all have one text.",
  ],
  // Nobody can end or take over another user's lock.
  leaseOwners: [
    "Users",
    "A lease without keys belongs to the user who granted it. That user can always renew it, and others only if they may write its keys.",
  ],
  // etcd can keep an old permission beside its replacement. Older clients send the empty key.
  rolePermissions: [
    "Users",
    "A role has one permission for each range, sorted by key and end. A range can begin at the empty key.",
  ],
  // Every node must accept the bound.
  permissionBounds: [
    "Users",
    "A permission's bound that is longer than any key is stored and listed in a short form, which covers the same keys.",
  ],
  // Members are identified by name.
  memberNames: [
    "Members",
    "`member add` needs [the name in the peer URL](../guides/etcd-api.md#members-and-maintenance). A member has one peer URL, and no client URL until it has connected.",
  ],
  // A member that is behind never counts toward the quorum.
  learners: [
    "Members",
    "A new member is a learner until it has caught up. `member promote` is accepted before that, and takes effect then.",
  ],
  // An alarm is a condition of the answering node, not a stored flag.
  alarms: [
    "Maintenance",
    "`NOSPACE` and `CORRUPT` end with their cause, and cannot be raised or disarmed. The size is what counts against `store-max-bytes`.",
  ],
  // etcd hashes its storage format.
  hashes: ["Maintenance", "`Hash` and `HashKV` are equal on all members, but not to etcd's."],
  // Those tools open the file as an etcd database.
  snapshots: [
    "Maintenance",
    "`snapshot save` saves [a Quorate backup](../guides/backup.md). `snapshot status`, `snapshot restore` and `etcdutl` cannot read it.",
  ],
  // The version names an API, and not a format of the data.
  version: [
    "Maintenance",
    "The version is 3.7.1, and replies have the fields that 3.6 and 3.7 added. `downgrade` refuses every target. `downgrade cancel` succeeds as in 3.7, and fails in 3.5.",
  ],
  // etcd rejects `HEAD`, and allows cross-origin requests from every web page.
  probes: ["Port", "Probes accept `HEAD`, and `OPTIONS` has no CORS headers."],
  // It looks like a client that has given up. etcd may cancel any such call.
  halfClose: [
    "Port",
    "An HTTP/1.1 client that half-closes gets its reply, but a write is not retried, nor begun later than 0.5 s after its request. `Watch`, `Observe`, `Lock` and `Campaign` end without a reply, even for a free lock. In HTTP/2, a half-close ends the connection.",
  ],
  // A window counts against the memory budget.
  windows: [
    "Port",
    "Only some connections of a user get wide flow control windows. On the others, a large request takes a round trip for each 64 KiB.",
  ],
  // No connection stays open without a login.
  healthWatch: [
    "Port",
    "With authentication, a `Watch` of gRPC's health service ends after 15 s on a connection without a user.",
  ],
  // Metrics have their own port, and a web page must not write to your cluster.
  otherEndpoints: [
    "Port",
    "There is no v2 API, WebSocket or `/metrics`, so `check datascale` fails. A request with an `Origin` header is refused.",
  ],
  // In protobuf, an empty field equals a missing one.
  emptyRangeEnd: [
    "Encoding",
    "An empty `range_end` that is written out means one key. etcd 3.5 then reads all keys from there on.",
  ],
  // etcd 3.5 ignores it or crashes, and takes an unknown compare as true.
  unknownEnums: [
    "Encoding",
    "An unknown sort option, compare or name of an enum is refused. etcd 3.6 also refuses the sort option.",
  ],
  // The texts come from Go's libraries, and change with them.
  malformed: [
    "Encoding",
    "A malformed request gets the code of etcd 3.5, but some texts differ. Invalid UTF-8 in a name or a password becomes U+FFFD.",
  ],
  // The checks run in another order.
  errorOrder: [
    "Encoding",
    "A request with two faults, such as one that is invalid and forbidden, can get the error for the other.",
  ],
  // Versions of etcd differ, and programs for each must work.
  jsonInput: [
    "JSON",
    "The gateway reads what etcd 3.6 reads. It also accepts a repeated member, several members of a `oneof`, names such as `id` for `ID`, leading zeros, and line breaks in base64. A compare uses the operand of its `target`.",
  ],
  // Older clients read the older fields.
  jsonErrors: [
    "JSON",
    "An error has the HTTP status and the fields of etcd 3.6, and also the older `error`, or in a stream `grpc_code`, `http_code` and `http_status`.",
  ],
} as const satisfies Readonly<Record<string, Difference>>;
