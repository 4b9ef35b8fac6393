/* Every public method of the client that waits, and what the manual promises for it. */
import assert from "node:assert/strict";
import type { QuorateClient, RequestOptions } from "@quorate/client/lib";
import { op } from "@quorate/client/lib";

/** Outlasts every outage in these tests. */
export const LONG_TTL = { ttlMs: 600_000 } as const;
/** Written when the cluster is back. */
export const WAKE_KEY = "wake";

export interface CallFixture {
  /** Makes the call. In one of the outages it has never been connected. */
  readonly client: QuorateClient;
  /** Creates the objects whose methods are called, before the outage. */
  readonly owner: QuorateClient;
  /** A name that no other call uses. */
  readonly name: string;
  /** A node that is down during the outage. */
  readonly endpoint: string;
  /** The last revision before the outage. */
  readonly revision: () => number;
}

type Call = (options: RequestOptions) => Promise<unknown>;

export interface MethodCase {
  /** Runs before the outage. */
  readonly prepare: (setting: CallFixture) => Call | Promise<Call>;
  /**
   * - `request`: waits until its timeout, which by default is the client's.
   * - `unrepeatable`: the same, but fails once its outcome is unknown.
   * - `patient`: has no timeout by default.
   * - `untimed`: takes no timeout.
   * - `oneNode`: fails when its node cannot be reached.
   * - `local`: does not need the cluster.
   */
  readonly kind: "request" | "unrepeatable" | "patient" | "untimed" | "oneNode" | "local";
  /** The leader refuses this call, which shows just as well that it has arrived. */
  readonly isRefused?: true;
  /** The leader has nothing to do for this call, and says so without a commit. */
  readonly isNoOp?: true;
  /** Its timeout starts when it notices that it has lost its node. */
  readonly isWatch?: true;
  /** The ways of stopping the call that resolve its promise instead of rejecting it. */
  readonly resolvesOn?: readonly ("canceled" | "closed")[];
  /**
   * The call starts before the outage, queued behind a holder of the same name that releases
   * afterwards.
   */
  readonly isQueued?: true;
}

type ClientCall = (
  client: QuorateClient,
  options: RequestOptions,
  setting: CallFixture,
) => Promise<unknown>;

function direct(
  kind: MethodCase["kind"],
  call: ClientCall,
  more: Partial<MethodCase> = {},
): MethodCase {
  return { kind, prepare: (s) => (options) => call(s.client, options, s), ...more };
}

/** A method of the object that `create` returns. */
function objectMethod<Subject>(
  kind: MethodCase["kind"],
  create: (owner: QuorateClient, name: string) => Promise<Subject>,
  call: (subject: Subject, options: RequestOptions, setting: CallFixture) => Promise<unknown>,
  more: Partial<MethodCase> = {},
): MethodCase {
  const prepare = async (setting: CallFixture): Promise<Call> => {
    const subject = await create(setting.owner, setting.name);
    return (options) => call(subject, options, setting);
  };
  return { kind, prepare, ...more };
}

const request = (call: ClientCall, more?: Partial<MethodCase>) => direct("request", call, more);
const admin = (call: ClientCall) => direct("unrepeatable", call, { isRefused: true });
const oneNode = (call: ClientCall) => direct("oneNode", call);
const lease = (c: QuorateClient) => c.grantLease(LONG_TTL.ttlMs);
const leadership = (c: QuorateClient, name: string) => c.campaign(name, "", LONG_TTL);
const registration = (c: QuorateClient, name: string) => c.register(name, "", LONG_TTL);
const mirror = (c: QuorateClient) => c.mirror(WAKE_KEY);
const discovery = (c: QuorateClient, name: string) => c.discover(name);

/** What a call returns after an outage must not have expired during it. */
async function assertUnexpired(
  held: Promise<{ readonly signal: AbortSignal } | null>,
): Promise<void> {
  assert.equal((await held)?.signal.aborted, false);
}

async function first(stream: AsyncIterator<unknown>): Promise<void> {
  await stream.next();
  await stream.return?.();
}

/** Stops the candidate once it leads. */
function leadOnce(client: QuorateClient, { signal }: RequestOptions, { name }: CallFixture) {
  const done = new AbortController();
  const either = signal === undefined ? done.signal : AbortSignal.any([signal, done.signal]);
  return client.lead(name, "", () => done.abort(), { signal: either });
}

const CONTENDERS: Readonly<Record<string, MethodCase>> = {
  "KeySpace.lock": direct("patient", (c, o, s) => assertUnexpired(c.lock(s.name, o))),
  "KeySpace.withLock": direct("patient", (c, o, s) => c.withLock(s.name, () => 1, o)),
  "KeySpace.campaign": direct("patient", (c, o, s) => assertUnexpired(c.campaign(s.name, "", o))),
  "KeySpace.lead": direct("untimed", leadOnce, { resolvesOn: ["canceled", "closed"] }),
  "Semaphore.acquire": direct("patient", (c, o, s) =>
    assertUnexpired(c.semaphore(s.name, 1).acquire(o)),
  ),
  "Semaphore.withPermit": direct("patient", (c, o, s) =>
    c.semaphore(s.name, 1).withPermit(() => 1, o),
  ),
};

const WATCH = { isWatch: true } as const;
const wakeWatch = direct(
  "patient",
  (c, o) => first(c.watch(WAKE_KEY, { ...o, startRevision: 1 })),
  WATCH,
);
const rangeRead = request((c, o, s) => first(c.range(s.name, o)));
const historyRead = request((c, o, s) => first(c.history(s.name, o)));
const mirrorChange = objectMethod("untimed", mirror, (m, o) => first(m.changes(o)), {
  resolvesOn: ["closed"],
});

/** By `Type.method`, as in the API reference. A remark may follow a space. */
export const WAITING_METHODS: Readonly<Record<string, MethodCase>> = {
  ...CONTENDERS,
  ...Object.fromEntries(
    Object.entries(CONTENDERS).map(([name, row]) => [`${name} queued`, { ...row, isQueued: true }]),
  ),
  "KeySpace.history": historyRead,
  "HistoryStream.next": historyRead,
  "KeySpace.revisionAt": request((c, o) => c.revisionAt(new Date(2 ** 42), o)),
  "KeySpace.tryLock": request((c, o, s) => assertUnexpired(c.tryLock(s.name, o))),
  "Semaphore.tryAcquire": request((c, o, s) =>
    assertUnexpired(c.semaphore(s.name, 1).tryAcquire(o)),
  ),
  "KeySpace.leader": request((c, o, s) => c.leader(s.name, o)),
  "KeySpace.observe": direct("untimed", (c, o) => first(c.observe(WAKE_KEY, o))),
  "Lock.release": objectMethod(
    "request",
    (c, name) => c.lock(name, LONG_TTL),
    (l, o) => l.release(o),
  ),
  "Leadership.proclaim": objectMethod("request", leadership, (l, o) => l.proclaim("new", o)),
  "Leadership.resign": objectMethod("request", leadership, (l, o) => l.resign(o)),

  "KeySpace.get": request((c, o, s) => c.get(s.name, o)),
  "KeySpace.list": request((c, o, s) => c.list(s.name, o)),
  "KeySpace.range": rangeRead,
  "KeySpace.expiresInMs": request((c, o, s) => c.expiresInMs(s.name, o)),
  "KeySpace.put": request((c, o, s) => c.put(s.name, "", o)),
  "KeySpace.put with a TTL": request((c, o, s) => c.put(s.name, "", { ...o, ttlMs: 5000 })),
  "KeySpace.increment": request((c, o, s) => c.increment(`${s.name}/count`, o)),
  "KeySpace.putIfAbsent": request((c, o, s) => c.putIfAbsent(s.name, "", o)),
  "KeySpace.putIfUnchanged": request((c, o, s) => c.putIfUnchanged(s.name, "", 1, o)),
  "KeySpace.delete": request((c, o, s) => c.delete(s.name, o)),
  "KeySpace.deleteRange": request((c, o, s) => c.deleteRange(s.name, o)),
  "KeySpace.txn": request((c, o, s) => c.txn({ success: [op.put(s.name, "")] }, o)),
  "KeySpace.transact": request((c, o, s) => c.transact((tx) => tx.put(s.name, ""), o)),
  "KeySpace.revert": request((c, o, s) => c.revert(s.name, { ...o, toRevision: s.revision() })),
  "Tx.get": request((c, o, s) => c.transact((tx) => tx.get(s.name), o)),
  "Tx.list": request((c, o, s) => c.transact((tx) => tx.list(s.name), o)),
  "RecordStream.next": rangeRead,
  "RecordStream.return": direct("local", (c, o, s) => c.range(s.name, o).return()),
  "HistoryStream.return": direct("local", (c, o, s) => c.history(s.name, o).return()),
  "JsonValues.get": request((c, o, s) => c.json().get(s.name, o)),
  "JsonValues.list": request((c, o, s) => c.json().list(s.name, o)),
  "JsonValues.put": request((c, o, s) => c.json().put(s.name, 1, o)),
  "JsonValues.update": request((c, o, s) => c.json().update(s.name, () => 1, o)),

  "KeySpace.grantLease": request((c, o) => assertUnexpired(c.grantLease(5000, o))),
  "KeySpace.revokeLease": request((c, o) => c.revokeLease("1", o)),
  "KeySpace.keepLeaseAlive": request((c, o) => c.keepLeaseAlive("1", o)),
  "KeySpace.timeToLive": request((c, o) => c.timeToLive("1", o)),
  "Lease.revoke": objectMethod("request", lease, (l, o) => l.revoke(o)),
  "Lease.timeToLive": objectMethod("request", lease, (l, o) => l.timeToLive(o)),

  "KeySpace.watch": wakeWatch,
  "Watch.next": wakeWatch,
  "Watch.return": direct("local", (c, o) => c.watch(WAKE_KEY, o).return()),
  "JsonValues.watch": direct(
    "patient",
    (c, o) => first(c.json().watch(WAKE_KEY, { ...o, startRevision: 1 })),
    WATCH,
  ),
  "KeySpace.mirror": request(async (c, o, s) => (await c.mirror(s.name, o)).close()),
  "Mirror.changes": mirrorChange,
  "MirrorChangeStream.next": mirrorChange,
  "MirrorChangeStream.return": objectMethod("local", mirror, (m) => m.changes().return()),
  "Mirror.waitFor": objectMethod("request", mirror, (m, o, s) => m.waitFor(s.revision() + 1, o)),
  "Mirror.close": objectMethod("local", mirror, (m) => m.close()),
  "KeySpace.discover": request(async (c, o, s) => (await c.discover(s.name, o)).close()),
  "Discovery.waitFor": objectMethod("request", discovery, (d, o, s) =>
    d.waitFor(s.revision() + 1, o),
  ),
  "Discovery.close": objectMethod("local", discovery, (d) => d.close()),
  "KeySpace.register": request(async (c, o, s) => (await c.register(s.name, "", o)).deregister()),
  "Registration.update": objectMethod("request", registration, (r, o) => r.update("new", o)),
  "Registration.deregister": objectMethod("request", registration, (r, o) => r.deregister(o)),

  "QuorateClient.apply": admin((c, o) => c.apply("command", o)),
  "QuorateClient.query": request((c, o) => c.query("query", o), { isRefused: true }),
  "ApplicationClient.apply": admin((c, o) => c.application().apply("command", null, o)),
  "ApplicationClient.query": request((c, o) => c.application().query("query", null, o), {
    isRefused: true,
  }),
  "QuorateClient.compact": request((c, o) => c.compact(2 ** 40, o), { isRefused: true }),
  "QuorateClient.leases": request((c, o) => c.leases(o)),
  "QuorateClient.saveBackup": request((c, o) => c.saveBackup(() => undefined, o)),
  "QuorateClient.finishUpgrade": direct("unrepeatable", (c, o) => c.finishUpgrade(o), {
    isNoOp: true,
  }),
  "QuorateClient.moveLeader": admin((c, o) => c.moveLeader("n9", o)),
  "QuorateClient.changeMembers": admin((c, o) => c.changeMembers({ kind: "remove", id: "n9" }, o)),
  "Auth.info": request((c, o) => c.auth.info(o)),
  "Auth.change": admin((c, o) => c.auth.change([{ kind: "deleteRole", role: "none" }], o)),
  "Auth.addUser": admin((c, o, s) => c.auth.addUser(s.name, o)),
  "Auth.deleteUser": admin((c, o) => c.auth.deleteUser("none", o)),
  "Auth.setPassword": admin((c, o) => c.auth.setPassword("none", null, o)),
  "Auth.revokeCertificate": admin((c, o) => c.auth.revokeCertificate("none", "1", o)),
  "Auth.grantRole": admin((c, o) => c.auth.grantRole("none", "none", o)),
  "Auth.revokeRole": admin((c, o) => c.auth.revokeRole("none", "none", o)),
  "Auth.addRole": admin((c, o, s) => c.auth.addRole(s.name, o)),
  "Auth.deleteRole": admin((c, o) => c.auth.deleteRole("none", o)),
  "Auth.grantPermission": admin((c, o) => c.auth.grantPermission("none", "read", "k", o)),
  "Auth.revokePermission": admin((c, o) => c.auth.revokePermission("none", "k", o)),

  "QuorateClient.status": oneNode((c, o, s) => c.status(s.endpoint, o)),
  "QuorateClient.members": oneNode((c, o, s) => c.members(s.endpoint, o)),
  "QuorateClient.setFaults": oneNode((c, o, s) => c.setFaults(s.endpoint, [], 0, o)),
  "NodeInspector.log": oneNode((c, o, s) => c.inspect(s.endpoint, o).log(1)),
  "NodeInspector.trace": oneNode((c, o, s) => c.inspect(s.endpoint, o).trace()),
  "NodeInspector.measure": oneNode((c, o, s) => c.inspect(s.endpoint, o).measure(1)),
  "NodeInspector.aim": oneNode((c, o, s) => c.inspect(s.endpoint, o).aim(null, 0)),
  "NodeInspector.expireTimer": oneNode((c, o, s) => c.inspect(s.endpoint, o).expireTimer()),
};
