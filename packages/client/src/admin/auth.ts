import {
  type AccessChange,
  type AccessInfo,
  certificateStanding,
  isAccessName,
  type KeyPermission,
  type KeyRange,
  type PermissionType,
  plainSerial,
  type UserCertificate,
  userDeletion,
} from "@quorate/wire";
import { callRequest } from "../connection/call-request.ts";
import { type ClientCalls, rejectOnThrow } from "../connection/client-calls.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import {
  CANCELLATION_OPTION_NAMES,
  PassedOptions,
  type RequestLimits,
  requireWholeNumber,
} from "../arguments/options-argument.ts";
import { surveyNodes } from "../connection/survey.ts";
import { RequestError } from "../runtime/request-error.ts";
import { trackRemainingLimits, toRequestOptions } from "../store/call-scope.ts";
import { isUnbounded, type Keys, parseDefiniteKeysArgument } from "../values/keys.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import type { Fields } from "../arguments/option-rules.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/** One change of users, roles or security settings, for {@link Auth.change}. */
export type AuthChange =
  | Exclude<AccessChange, { readonly kind: "addUser" | "grantPermission" | "revokePermission" }>
  | { readonly kind: "addUser"; readonly user: string; readonly password?: string | null }
  | {
      readonly kind: "grantPermission";
      readonly role: string;
      readonly type: PermissionType;
      readonly keys: Keys;
    }
  | { readonly kind: "revokePermission"; readonly role: string; readonly keys: Keys };

export interface AddUserOptions extends RequestOptions {
  /** Default: none, so the user needs a certificate. */
  readonly password?: string | null;
  /** Existing roles that the user starts with. */
  readonly roles?: readonly string[];
}

export interface RevokeCertificateOptions extends RequestOptions {
  /**
   * Set this if your own CA issued the certificate. The cluster has no record of such certificates,
   * so the serial number is not looked up.
   */
  readonly ownCa?: boolean;
}

export interface AuthChangeOptions extends RequestOptions {
  /**
   * Applies the change `requireTls` even if it locks out connected plaintext clients. Default:
   * false, so the change is refused.
   */
  readonly force?: boolean;
}

export interface AuthChangeResult {
  /**
   * A counter of the changes to users, roles and security settings, including this change. The
   * counter is separate from the store's revision.
   */
  readonly accessRevision: number;
}

const STATUS_TIMEOUT_MS = 1000;
const ADD_USER_OPTIONS = [...CANCELLATION_OPTION_NAMES, "password", "roles"];

/**
 * Manages users, roles and permissions. Changes need the role `root` or the cluster key. A change
 * is not retried once a node may have received it. If an error's `outcome` is `unknown`, call
 * {@link info} to see whether the change took effect.
 */
export class Auth {
  readonly #calls: ClientCalls;

  /** @internal Use `client.auth`. */
  constructor(calls: ClientCalls) {
    this.#calls = calls;
  }

  /**
   * Returns the security settings, and all users and roles. An ordinary user sees only itself and
   * its roles.
   */
  info(options: OrDefault<RequestOptions> = {}): Promise<AccessInfo> {
    return rejectOnThrow(() => {
      const request = callRequest("ReadAccess", {
        operationName: "read of users and roles",
        fields: () => ({}),
        extractResult: ({ accessRevision, isTlsRequired, isAuthEnabled, users, roles }) => ({
          accessRevision,
          isTlsRequired,
          isAuthEnabled,
          users,
          roles,
        }),
      });
      const limits = this.#calls.limitsOf(new PassedOptions(options, CANCELLATION_OPTION_NAMES));
      return this.#calls.call(0, limits, request);
    });
  }

  /**
   * Applies `changes` in order, in one log entry: all of them take effect, or none.
   *
   * Only the listed changes are made. Unlike {@link deleteUser}, this method keeps the role
   * `user@NAME`, which holds the permissions granted directly to user NAME. Unlike
   * {@link revokeCertificate}, this method does not check that a serial number is known.
   */
  change(
    changes: readonly AuthChange[],
    options: OrDefault<AuthChangeOptions> = {},
  ): Promise<AuthChangeResult> {
    return rejectOnThrow(() =>
      this.#change(changes, new PassedOptions(options, [...CANCELLATION_OPTION_NAMES, "force"])),
    );
  }

  /** Adds a user, or fails with `userExists` if the name is taken. */
  addUser(user: string, options: OrDefault<AddUserOptions> = {}): Promise<AuthChangeResult> {
    return rejectOnThrow(() => {
      const untypedOptions: unknown = options;
      if (typeof untypedOptions === "string") throw invalidError("options: expected { password }");
      const passedOptions = new PassedOptions(options, ADD_USER_OPTIONS);
      const roles = passedOptions.get("roles") ?? [];
      if (!Array.isArray(roles)) throw invalidError("roles: expected an array of role names");
      const grants = roles.map((role: unknown) => ({ kind: "grantRole", user, role }));
      const add = { kind: "addUser", user, password: passedOptions.get("password") };
      return this.#change([add, ...grants], passedOptions);
    });
  }

  /**
   * Deletes a user, and its personal role `user@NAME` unless another user also has that role. The
   * user's certificates and password stop working, and its watches end.
   */
  async deleteUser(user: string, options?: OrDefault<RequestOptions>): Promise<AuthChangeResult> {
    parseChanges([{ kind: "deleteUser", user }]);
    const remainingOptions = this.#startSharedTimeout(
      new PassedOptions(options, CANCELLATION_OPTION_NAMES),
    );
    return await this.change(
      userDeletion(await this.info(remainingOptions()), user),
      remainingOptions(),
    );
  }

  /**
   * Revokes one of a user's certificates. Without `ownCa`, a serial number that is unknown for this
   * user fails with `invalid`, because a typo would otherwise silently revoke nothing.
   */
  async revokeCertificate(
    user: string,
    serial: string,
    options?: OrDefault<RevokeCertificateOptions>,
  ): Promise<AuthChangeResult> {
    const changes = [{ kind: "revokeCertificate", user, serial }] as const;
    parseChanges(changes);
    const passedOptions = new PassedOptions(options, [...CANCELLATION_OPTION_NAMES, "ownCa"]);
    const remainingOptions = this.#startSharedTimeout(passedOptions);
    if (!passedOptions.flag("ownCa", false)) {
      const userInfo = (await this.info(remainingOptions())).users.find(
        ({ name }) => name === user,
      );
      if (userInfo !== undefined && certificateStanding(userInfo, serial) === "unknown") {
        throw invalidError(
          `user ${user} has no certificate ${serial}: pass ownCa if your own CA issued it`,
        );
      }
    }
    return await this.change(changes, remainingOptions());
  }

  /**
   * Sets a password, or removes it with null. Connections that used the old one are no longer
   * authenticated.
   */
  setPassword(
    user: string,
    password: string | null,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult> {
    return this.change([{ kind: "setPassword", user, password }], options);
  }

  /** Gives a user a built-in role, or one made with {@link addRole}. */
  grantRole(
    user: string,
    role: string,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult> {
    return this.change([{ kind: "grantRole", user, role }], options);
  }

  /** Takes a role from a user, and stops the user's watches that depended on it. */
  revokeRole(
    user: string,
    role: string,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult> {
    return this.change([{ kind: "revokeRole", user, role }], options);
  }

  /** Creates a role without permissions. Fails with `roleExists` if the name is taken. */
  addRole(role: string, options?: OrDefault<RequestOptions>): Promise<AuthChangeResult> {
    return this.change([{ kind: "addRole", role }], options);
  }

  /** Deletes a role, and takes it from its users. */
  deleteRole(role: string, options?: OrDefault<RequestOptions>): Promise<AuthChangeResult> {
    return this.change([{ kind: "deleteRole", role }], options);
  }

  /** Lets a role read or write `keys`, in place of an earlier grant of the same keys. */
  grantPermission(
    role: string,
    type: PermissionType,
    keys: Keys,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult> {
    return this.change([{ kind: "grantPermission", role, type, keys }], options);
  }

  /** Takes a permission from a role; `keys` must be exactly those of the grant. */
  revokePermission(
    role: string,
    keys: Keys,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult> {
    return this.change([{ kind: "revokePermission", role, keys }], options);
  }

  /**
   * Returns a function that gives the request options with the time that remains, so that several
   * requests share one timeout.
   */
  #startSharedTimeout(passedOptions: PassedOptions): () => RequestOptions {
    const remainingLimits = trackRemainingLimits(
      this.#calls.context.platform.stack,
      this.#calls.limitsOf(passedOptions),
    );
    return () => toRequestOptions(remainingLimits());
  }

  async #change(changes: unknown, passedOptions: PassedOptions): Promise<AuthChangeResult> {
    const validatedChanges = parseChanges(changes);
    const request = callRequest("ChangeAccess", {
      operationName: "change of users or roles",
      fields: () => ({ changes: validatedChanges }),
      extractResult: ({ accessRevision }) => ({ accessRevision }),
    });
    let limits = this.#calls.limitsOf(passedOptions);
    if (
      validatedChanges.some(({ kind }) => kind === "requireTls") &&
      !passedOptions.flag("force", false)
    ) {
      const remainingLimits = trackRemainingLimits(this.#calls.context.platform.stack, limits);
      await this.#requireNoPlaintextClient(limits);
      limits = remainingLimits();
    }
    return await this.#calls.call(0, limits, request);
  }

  /**
   * Asks every node whether a client is connected without TLS. The leader cannot do this
   * check, because it does not know which clients are connected to the other members.
   */
  async #requireNoPlaintextClient({ timeoutMs, signal }: RequestLimits): Promise<void> {
    const limits = { timeoutMs: Math.min(timeoutMs / 3, STATUS_TIMEOUT_MS), signal };
    const { statuses } = await surveyNodes(this.#calls, limits, "status");
    const [first] = statuses.flatMap(([, { security }]) => security?.plaintextClients ?? []);
    if (first !== undefined) {
      throw invalidError(
        `requiring TLS would lock out plaintext clients, such as ${first.name} at ${first.address}: give them credentials, or pass force`,
      );
    }
    const silent = statuses
      .flatMap(([, { members }]) => members)
      .find(({ id }) => !statuses.some(([, { nodeId }]) => nodeId === id));
    if (silent === undefined) return;
    throw invalidError(
      `${silent.id} did not say whether requiring TLS would lock out its clients: try again, or pass force`,
    );
  }
}

/** An `invalid` error whose message does not quote the argument, which may be a password. */
function invalidError(message: string): RequestError {
  return new RequestError("invalid", "notApplied", { message });
}

/**
 * Validates a list of `AuthChange`s, and converts it for the protocol.
 * @throws RequestError `invalid`.
 */
function parseChanges(changes: unknown): AccessChange[] {
  if (!Array.isArray(changes) || changes.length === 0) {
    throw invalidArgument("changes", changes, "an array of at least one change");
  }
  return changes.map((change: unknown) => parseChange(requireObject("change", change)));
}

function parseChange(fields: Fields): AccessChange {
  const { kind } = fields;
  const user = (): string => parseName("user", fields["user"]);
  const role = (): string => parseName("role", fields["role"]);
  switch (kind) {
    case "addUser":
      return { kind, user: user(), password: parsePassword(fields["password"] ?? null) };
    case "setPassword":
      return { kind, user: user(), password: parsePassword(fields["password"]) };
    case "deleteUser":
      return { kind, user: user() };
    case "grantRole":
    case "revokeRole":
      return { kind, user: user(), role: role() };
    case "addRole":
    case "deleteRole":
      return { kind, role: role() };
    case "grantPermission":
      return { kind, role: role(), permission: parsePermission(fields) };
    case "revokePermission":
      return { kind, role: role(), range: parseRange(fields["keys"]) };
    case "addCertificate":
      return { kind, user: user(), certificate: parseCertificate(fields["certificate"]) };
    case "revokeCertificate":
      return { kind, user: user(), serial: parseSerial(fields["serial"]) };
    case "requireTls":
    case "enableAuth":
    case "disableAuth":
      return { kind };
    default:
      throw invalidArgument("change.kind", kind, 'a kind of AuthChange, such as "addUser"');
  }
}

function parseName(field: string, name: unknown): string {
  if (typeof name === "string" && isAccessName(name)) return name;
  const expected = "1 to 64 characters (A-Z a-z 0-9 . _ - @), starting with a letter or digit";
  // Redact what follows a colon: it may be a password, as in etcdctl's `user:password`.
  throw invalidArgument(
    field,
    typeof name === "string" ? name.replace(/:.*/su, ":…") : name,
    expected,
  );
}

function parsePassword(password: unknown): string | null {
  if (password === null) return null;
  if (typeof password === "string" && password !== "" && password.isWellFormed()) return password;
  // Unlike other arguments, the value must not appear in the message.
  const message = "password: expected text that is not empty, or null for no password";
  throw new RequestError("invalid", "notApplied", { message });
}

function parsePermission({ type, keys }: Fields): KeyPermission {
  if (type === "read" || type === "write" || type === "readwrite") {
    return { type, ...parseRange(keys) };
  }
  throw invalidArgument("type", type, '"read", "write" or "readwrite"');
}

function parseRange(keys: unknown): KeyRange {
  const range = parseDefiniteKeysArgument(keys);
  const { key, rangeEnd } = range;
  if (rangeEnd.length === 0 || isUnbounded(rangeEnd) || Buffer.compare(key, rangeEnd) < 0) {
    return range;
  }
  throw invalidArgument("keys", keys, "a range whose end comes after its start");
}

function parseCertificate(certificate: unknown): UserCertificate {
  const { serial, expiresAtMs, issuer } = requireObject("certificate", certificate);
  if (typeof issuer !== "string") throw invalidArgument("certificate.issuer", issuer, "a CA's id");
  return {
    serial: parseSerial(serial),
    expiresAtMs: requireWholeNumber(
      "certificate.expiresAtMs",
      expiresAtMs,
      0,
      Number.MAX_SAFE_INTEGER,
    ),
    issuer,
  };
}

/**
 * Validates and normalizes a certificate's serial number. Also accepts the formats that OpenSSL
 * prints, so that a revocation works however the number is written.
 */
function parseSerial(serial: unknown): string {
  const normalized = typeof serial === "string" ? plainSerial(serial) : null;
  if (normalized !== null && normalized.length <= 64) return normalized;
  throw invalidArgument("serial", serial, "a certificate's serial number in hexadecimal");
}

function requireObject(name: string, value: unknown): Fields {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields;
  throw invalidArgument(name, typeof value === "string" ? "…" : value, "an object");
}
