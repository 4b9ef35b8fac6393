/*
 * Every known difference between Quorate and etcd's API. `npm run fix` generates the table in
 * docs/guides/etcd-api.md from this list, and the proofs accept a difference only by its name here.
 */

/** Markdown, with links relative to the guide. */
type Difference = readonly [topic: string, what: string, why: string];

export type DifferenceName = keyof typeof DIFFERENCES;

export const DIFFERENCES = {
  limits: [
    "keys",
    "Keys, leases, and what one write scans and returns have [limits](../reference/limits.md). A larger write is refused as a whole.",
    "Later writes wait for it, and all must fit in memory.",
  ],
  memory: [
    "keys",
    "A call or a watch can wait for [memory](#what-a-client-can-cost), or fail without it.",
    "No client can exhaust a node.",
  ],
  compaction: [
    "keys",
    "Quorate [compacts by itself](#watches-and-history). `Compact` ignores `physical`, and `defrag` does nothing.",
    "History is in memory, and is freed in the background.",
  ],
  consistentReads: [
    "keys",
    "A transaction with only compares is linearizable. A `RangeStream` survives the compaction of its revision.",
    "etcd may answer the first from stale state, and fails the second.",
  ],
  sortTies: [
    "keys",
    "A sort keeps ties in key order. In etcd their order is arbitrary among more than 12 keys.",
    "The result is the same on every member.",
  ],
  keysOnly: [
    "keys",
    "With `keys_only`, a record has its lease, as in etcd 3.5. etcd 3.7 leaves it out, unless it sorts by value.",
    "Older programs may read it.",
  ],
  putAndOpenDelete: [
    "keys",
    "A transaction can put a key and also delete a range without an end that contains it.",
    "etcd accepts that too, but can crash later.",
  ],
  leaseClock: [
    "leases",
    "A new leader does not reset the TTL of leases.",
    "They run on the cluster's clock, which [stops for outages](../reference/store.md#leases).",
  ],
  lockNames: [
    "locks",
    "The name of a lock or an election has at most 4,079 bytes.",
    "Its key also has a slash and the lease's id.",
  ],
  lockAgain: [
    "locks",
    "`Lock` and `Campaign` with a lease that is already in the queue write its key again. It keeps its place.",
    "An earlier call that is cancelled late cannot delete the key.",
  ],
  eventBatches: [
    "watches",
    "Revisions are grouped into other responses, whose header has the revision up to which the watch is complete.",
    "Some clients resume after the header's revision.",
  ],
  compactedWatch: [
    "watches",
    "The cancellation of a compacted watch has the store's revision and a `cancel_reason`. etcd sends neither.",
    "The npm client `etcd3` would throw an empty message.",
  ],
  idleWatch: [
    "watches",
    "Below an automatic compaction, even an idle watch is cancelled after thousands of deletes next to its keys, and in [a few other cases](#watches-and-history).",
    "The member cannot prove that the watch has missed nothing.",
  ],
  compactedPrevKv: [
    "watches",
    "At a start revision below an automatic compaction, a put has no `prev_kv`, and a delete cancels a watch with `prev_kv`. At the compacted revision itself, neither has it, as in etcd.",
    "The previous values are gone, and a watch that follows its client's own put must survive.",
  ],
  leaderlessWatch: [
    "watches",
    "A watch or keep-alive stream with `hasleader` fails only once its member has had no leader for six election timeouts. etcd refuses a new one at once.",
    "The stream survives an election.",
  ],
  progress: [
    "watches",
    "A progress request waits for watches that are behind, where etcd drops it. `progress_notify` also reports within 15 s of a write to other keys.",
    "Clients do not wait in vain, and resume at a recent revision.",
  ],
  largeRevision: [
    "watches",
    "Without `fragment`, a [very large revision](#watches-and-history) cancels the watch.",
    "One response must fit in memory.",
  ],
  revokedWatch: [
    "watches",
    "A watch ends as soon as its user loses the permission, or the password that it logged in with.",
    "Revoking access takes effect at once.",
  ],
  tls: [
    "users",
    "Passwords need TLS, and `auth enable` needs a cluster that [requires it](certificates.md). With the setting `secure`, `auth disable` is refused.",
    "No secret crosses the network in plaintext.",
  ],
  passwords: [
    "users",
    "A password cannot be empty or given as a hash, and can be longer than 72 bytes.",
    "Quorate does not use bcrypt.",
  ],
  names: [
    "users",
    "Names have up to 64 letters, digits and `. _ - @`.",
    "They appear in certificates and logs.",
  ],
  certificates: [
    "users",
    "A certificate names its user in JSON requests too. One from the cluster key must come from `quorate user`.",
    "One port serves gRPC and JSON, with no proxy in between.",
  ],
  authRevision: [
    "users",
    "The `authRevision` of a new cluster is 0, and so is left out. etcd starts at 1.",
    "It is the number that Quorate's own API reports.",
  ],
  builtInRoles: [
    "users",
    "[Six roles](users.md#share-permissions-with-a-role) are built in. Adding `root`, or a permission to it, changes nothing. Adding another of them fails.",
    "An operator or a backup job does not need `root`.",
  ],
  permissions: [
    "users",
    "Any user may ask for the status. A watch needs permission for its whole range, and a range that can hold no key is judged by other rules. Refusals all have one text.",
    "Access is the same as through Quorate's own API.",
  ],
  leaseOwners: [
    "users",
    "A lease without keys belongs to the user who granted it. That user can always renew it, and others only if they may write its keys.",
    "Nobody can end or take over another user's lock.",
  ],
  rolePermissions: [
    "users",
    "A role has one permission for each range, sorted by key and end. A range can begin at the empty key.",
    "etcd can keep an old permission beside its replacement. Older clients send the empty key.",
  ],
  permissionBounds: [
    "users",
    "A permission's bound that is longer than any key is stored and listed in a short form, which covers the same keys.",
    "Every node must accept it.",
  ],
  memberNames: [
    "members",
    "`member add` needs [the name in the peer URL](#members-and-maintenance). A member has one peer URL, and no client URL until it has connected.",
    "Members are identified by name.",
  ],
  learners: [
    "members",
    "A new member is a learner until it has caught up. `member promote` is accepted before that, and takes effect then.",
    "A member that is behind never counts toward the quorum.",
  ],
  alarms: [
    "maintenance",
    "`NOSPACE` and `CORRUPT` end with their cause, and cannot be raised or disarmed. The size is what counts against `store-max-bytes`.",
    "An alarm is a condition of the answering node, not a stored flag.",
  ],
  hashes: [
    "maintenance",
    "`Hash` and `HashKV` are equal on all members, but not to etcd's.",
    "etcd hashes its storage format.",
  ],
  snapshots: [
    "maintenance",
    "`snapshot save` saves [a Quorate backup](backup.md). `snapshot status`, `snapshot restore` and `etcdutl` cannot read it.",
    "They open the file as etcd's database.",
  ],
  version: [
    "maintenance",
    "The version is 3.7.1, and replies have the fields that 3.6 and 3.7 added. `downgrade` refuses every target. `downgrade cancel` succeeds as in 3.7, and fails in 3.5.",
    "The version names an API, and not a format of the data.",
  ],
  probes: [
    "port",
    "Probes accept `HEAD`, and `OPTIONS` has no CORS headers.",
    "etcd refuses the first, and allows every web page.",
  ],
  halfClose: [
    "port",
    "An HTTP/1.1 client that half-closes gets its reply, but a write is not retried, nor begun later than 0.5 s after its request. `Watch`, `Observe`, `Lock` and `Campaign` end without a reply, even for a free lock. In HTTP/2, a half-close ends the connection.",
    "It looks like a client that has given up. etcd may cancel any such call.",
  ],
  windows: [
    "port",
    "Only [some connections of a user](#what-a-client-can-cost) get wide flow control windows. On the others, a large request takes a round trip for each 64 KiB.",
    "A window counts against the memory budget.",
  ],
  healthWatch: [
    "port",
    "With authentication, a `Watch` of gRPC's health service ends after 15 s on a connection without a user.",
    "No connection stays open without a login.",
  ],
  otherEndpoints: [
    "port",
    "There is no v2 API, WebSocket or `/metrics`, so `check datascale` fails. A request with an `Origin` header is refused.",
    "[Metrics](../reference/metrics.md) have their own port, and a web page must not write to your cluster.",
  ],
  emptyRangeEnd: [
    "encoding",
    "An empty `range_end` that is written out means one key. etcd 3.5 then reads all keys from there on.",
    "In protobuf, an empty field equals a missing one.",
  ],
  unknownEnums: [
    "encoding",
    "An unknown sort option, compare or name of an enum is refused. etcd 3.6 also refuses the sort option.",
    "etcd 3.5 ignores it or crashes, and takes an unknown compare as true.",
  ],
  malformed: [
    "encoding",
    "A malformed request gets the code of etcd 3.5, but some texts differ. Invalid UTF-8 in a name or a password becomes U+FFFD.",
    "The texts come from Go's libraries, and change with them.",
  ],
  errorOrder: [
    "encoding",
    "A request with two faults, such as one that is invalid and forbidden, can get the error for the other.",
    "The checks run in another order.",
  ],
  jsonInput: [
    "JSON",
    "The gateway reads what etcd 3.6 reads. It also accepts a repeated member, several members of a `oneof`, names such as `id` for `ID`, leading zeros, and line breaks in base64. A compare uses the operand of its `target`.",
    "Versions of etcd differ, and programs for each must work.",
  ],
  jsonErrors: [
    "JSON",
    "An error has the HTTP status and the fields of etcd 3.6, and also the older `error`, or in a stream `grpc_code`, `http_code` and `http_status`.",
    "Older clients read those.",
  ],
} as const satisfies Readonly<Record<string, Difference>>;
