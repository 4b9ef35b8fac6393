import {
  type Dialing,
  Dialer,
  type NetworkStack,
  systemStack,
  type TlsMaterial,
} from "@quorate/wire/net";
import type { SecurityOptions } from "./security-options.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import { type CurrentCredentials, securityOf } from "./client-security.ts";
import type { Credentials } from "./credentials.ts";
import { Login } from "./login.ts";

/** One object for each set of credentials, so that their connections share a TLS context. */
const materials = new WeakMap<Credentials, TlsMaterial>();

function materialOf(credentials: Credentials): TlsMaterial {
  const { ca, certificate: cert, key } = credentials;
  const material = materials.get(credentials) ?? { ca, cert, key };
  materials.set(credentials, material);
  return material;
}

/** Opens a client's connections. With credentials it never falls back to plaintext. */
export class ClientDialer extends Dialer {
  readonly #stack: NetworkStack;
  readonly #current: CurrentCredentials | null;
  readonly #clusterId: string | null;
  readonly #dialedWith = new WeakMap<Dialing, Credentials>();

  /** @param clusterId the cluster that a node's certificate must name. Null: that of the credentials. */
  constructor(stack: NetworkStack, current: CurrentCredentials | null, clusterId: string | null) {
    super({ stack });
    this.#stack = stack;
    this.#current = current;
    this.#clusterId = clusterId;
  }

  override dial(options: Parameters<Dialer["dial"]>[0]): Dialing {
    const credentials = this.#current?.();
    if (credentials === undefined) return super.dial(options);
    const { user, password } = credentials;
    const stack = this.#stack;
    const clusterId = this.#clusterId ?? credentials.clusterId;
    const security = { clusterId, material: () => materialOf(credentials) };
    const secure = new Dialer({ stack, security });
    const { address, handlers } = options;
    const dialing =
      user === undefined || password === undefined
        ? secure.dial(options)
        : new Login({ address, user, password, stack, handlers }, (own) =>
            secure.dial({ ...options, handlers: own }),
          );
    this.#dialedWith.set(dialing, credentials);
    return dialing;
  }

  /**
   * Whether a new connection may be accepted although the node no longer accepts this one: the
   * credentials were replaced since, or the password may have been set again.
   *
   * @param isRepeated whether a new login has already failed to help, so that renewing cannot loop.
   */
  mayRenew(dialing: Dialing, isRepeated: boolean): boolean {
    const used = this.#dialedWith.get(dialing);
    if (used === undefined) return false;
    return used !== this.#current?.() || (!isRepeated && used.password !== undefined);
  }
}

/** A dialer with a client's credentials, for connections that need no client. @throws RequestError `invalid`. */
export function dialerFor(options: SecurityOptions): Dialer {
  return new ClientDialer(systemStack, securityOf(new PassedOptions(options, []), {}), null);
}
