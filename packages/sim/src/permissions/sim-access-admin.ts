import type { AuthChange } from "@quorate/client/lib";
import { RequestError } from "@quorate/client/lib";
import type { SimProgram } from "../clients/sim-program.ts";
import { resultOrError } from "../clients/sim-program.ts";
import type { Issuer } from "../network/sim-tls.ts";
import type { KeySpan } from "./access-model.ts";
import { randomSpan, toKeys } from "./spans.ts";

export const USERS: readonly string[] = ["ann", "bob", "cy"];
const ROLES = ["r1", "r2", "r3"];
const PERMISSION_TYPES = ["read", "write", "readwrite", "readwrite"] as const;
const PAUSE_MEAN_MS = 90;

/** A simulated administrator who keeps making random changes to users, roles and certificates. */
export class SimAccessAdmin {
  readonly program: SimProgram;
  readonly #issuer: Issuer;
  /**
   * The serial number of each user's newest certificate. The cluster may not know that certificate,
   * because the `addCertificate` request may have failed.
   */
  readonly #newestSerialByUser = new Map<string, number>();
  /**
   * Permissions that this administrator has tried to grant. Random revocations are picked from this
   * list.
   */
  readonly #revocableGrants: { readonly role: string; readonly span: KeySpan }[] = [];
  #isMakingRandomChanges = true;
  /** Set once authentication is enabled and every user may do everything. */
  hasGrantedAll = false;

  constructor(program: SimProgram, issuer: Issuer) {
    this.program = program;
    this.#issuer = issuer;
    program.run(() => this.#run());
  }

  serialOf(user: string): string {
    return (this.#newestSerialByUser.get(user) ?? 0).toString(16);
  }

  /** Ends the random changes, and gives every user a certificate and every permission. */
  grantAll(): void {
    this.#isMakingRandomChanges = false;
  }

  async #run(): Promise<void> {
    const { random } = this.program;
    await this.#sendUntilApplied([{ kind: "requireTls" }]);
    await this.#sendUntilApplied(ROLES.flatMap((role) => this.#newRole(role)));
    await this.#sendUntilApplied(USERS.flatMap((user) => this.#newUser(user)));
    await this.#sendUntilApplied([{ kind: "enableAuth" }]);
    while (this.#isMakingRandomChanges) {
      await this.program.sleep(random.exponential(PAUSE_MEAN_MS));
      for (const changes of this.#randomChangeBatches()) {
        await this.#send(changes);
        await this.program.sleep(random.exponential(random.pick([1, PAUSE_MEAN_MS])));
      }
    }
    // Barrier: once this is applied, no earlier timed-out change can still take effect.
    await this.#sendUntilApplied([{ kind: "enableAuth" }]);
    for (const user of USERS) {
      await this.#sendUntilApplied([{ kind: "addUser", user, password: null }]);
      await this.#sendUntilApplied([
        ...this.#newCertificate(user),
        { kind: "grantRole", user, role: "root" },
      ]);
    }
    this.hasGrantedAll = true;
  }

  async #send(changes: readonly AuthChange[]): Promise<string> {
    const { client, name, world } = this.program;
    const result = await resultOrError(client.auth.change(changes, { force: true }));
    const code = result instanceof RequestError ? result.code : "done";
    world.trace.record("access", name, `${changes.map(({ kind }) => kind).join(" ")}: ${code}`);
    return code;
  }

  async #sendUntilApplied(changes: readonly AuthChange[]): Promise<void> {
    while (!["done", "userExists", "roleExists"].includes(await this.#send(changes))) {
      await this.program.sleep(PAUSE_MEAN_MS);
    }
  }

  /** Random batches of changes, to be sent one after the other. */
  #randomChangeBatches(): AuthChange[][] {
    const { random } = this.program;
    const [user, role] = [random.pick(USERS), random.pick(ROLES)];
    const builtInRole = random.pick(["root", "backup", "operator"]);
    const choices: readonly (() => AuthChange[][])[] = [
      () => [[this.#randomGrant(role)]],
      () => [this.#randomRevocation(), [this.#randomGrant(role)]],
      () => [this.#randomRevocation()],
      () => [[{ kind: "grantRole", user, role }]],
      () => [[{ kind: "revokeRole", user, role }]],
      () => [
        [{ kind: "grantRole", user, role: builtInRole }],
        [{ kind: "revokeRole", user, role: builtInRole }],
      ],
      () => [
        [{ kind: "deleteRole", role }],
        [...this.#newRole(role), { kind: "grantRole", user, role }],
      ],
      () => [
        [{ kind: "revokeCertificate", user, serial: this.serialOf(user) }],
        this.#newCertificate(user),
      ],
      () => [[{ kind: "deleteUser", user }], this.#newUser(user)],
      () => [[{ kind: "disableAuth" }], [{ kind: "enableAuth" }]],
    ];
    return random.pick(choices)();
  }

  #newRole(role: string): AuthChange[] {
    return [{ kind: "addRole", role }, this.#randomGrant(role), this.#randomGrant(role)];
  }

  #newUser(user: string): AuthChange[] {
    const roles = this.program.random.shuffle(ROLES).slice(1);
    const grants = roles.map((role) => ({ kind: "grantRole", user, role }) as const);
    return [{ kind: "addUser", user, password: null }, ...this.#newCertificate(user), ...grants];
  }

  /**
   * Issues a certificate, and returns the change that registers it. If the operator's own CA is the
   * issuer, certificates need no registration, and a no-op `setPassword` is returned instead.
   */
  #newCertificate(user: string): AuthChange[] {
    this.#newestSerialByUser.set(user, (this.#newestSerialByUser.get(user) ?? 0) + 1);
    const certificate = { serial: this.serialOf(user), expiresAtMs: 2 ** 50, issuer: "simulated" };
    return this.#issuer === "ownCa"
      ? [{ kind: "setPassword", user, password: null }]
      : [{ kind: "addCertificate", user, certificate }];
  }

  #randomGrant(role: string): AuthChange {
    const { random } = this.program;
    const span = randomSpan(random);
    this.#revocableGrants.push({ role, span });
    return {
      kind: "grantPermission",
      role,
      type: random.pick(PERMISSION_TYPES),
      keys: toKeys(span),
    };
  }

  /** Revokes a random earlier grant. If none is picked, returns `requireTls` as a no-op change. */
  #randomRevocation(): AuthChange[] {
    const { random } = this.program;
    const [grant] = this.#revocableGrants.splice(random.below(this.#revocableGrants.length + 1), 1);
    return grant === undefined
      ? [{ kind: "requireTls" }]
      : [{ kind: "revokePermission", role: grant.role, keys: toKeys(grant.span) }];
  }
}
