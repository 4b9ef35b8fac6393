/** The keys that sign requests to a bucket, and their renewal. */

export interface S3Keys {
  /** Where they came from, for messages. */
  readonly source: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

export interface S3Credentials {
  /** Where the first keys came from. */
  readonly source: string;
  /** The keys for one request. Rejects if they have expired and the source gives no new ones. */
  current(): Promise<S3Keys>;
  /** Reports that the server refused these keys. Returns whether the source may have others. */
  discard(keys: S3Keys): boolean;
}

export function credentialsFromVariables(keys: Omit<S3Keys, "source">): S3Credentials {
  const source = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
  return { source, current: () => Promise.resolve({ ...keys, source }), discard: () => false };
}

/**
 * Asks the source again whenever half of the keys' remaining life has passed, and serves the old
 * keys meanwhile. The SDK's own cache is not used: after a failed renewal it pauses for minutes, and
 * hands out expired keys instead of the reason.
 */
export class RenewedCredentials implements S3Credentials {
  readonly source: string;
  readonly #fetch: () => Promise<S3Keys>;
  #keys: S3Keys | null;
  #renewAtMs: number;
  #renewal: Promise<S3Keys> | null = null;

  constructor(firstKeys: S3Keys, fetch: () => Promise<S3Keys>) {
    this.source = firstKeys.source;
    this.#fetch = fetch;
    this.#keys = firstKeys;
    this.#renewAtMs = halfwayToExpiryMs(firstKeys);
  }

  current(): Promise<S3Keys> {
    const keys = this.#keys;
    if (keys === null || Date.now() >= expiryMs(keys)) return this.#renew();
    if (Date.now() >= this.#renewAtMs) {
      this.#renewAtMs = halfwayToExpiryMs(keys);
      this.#renew().catch(() => null);
    }
    return Promise.resolve(keys);
  }

  discard(keys: S3Keys): boolean {
    if (this.#keys === keys) this.#keys = null;
    return true;
  }

  #renew(): Promise<S3Keys> {
    this.#renewal ??= this.#fetch()
      .then((keys) => {
        this.#keys = keys;
        this.#renewAtMs = halfwayToExpiryMs(keys);
        return keys;
      })
      .finally(() => (this.#renewal = null));
    return this.#renewal;
  }
}

function expiryMs({ expiration }: S3Keys): number {
  return expiration?.getTime() ?? Infinity;
}

function halfwayToExpiryMs(keys: S3Keys): number {
  return (Date.now() + expiryMs(keys)) / 2;
}

/**
 * Why a source gave no keys. A token service's error code is in the name of the error. Node.js quotes
 * a command line and broken JSON in its messages, and both may contain secrets.
 */
export function failureText({ name, message }: Error): string {
  if (message.includes("is not valid JSON")) return "its reply is not valid JSON";
  const text = /^(?:\w*Provider)?Error$/u.test(name) ? message : `${name}: ${message}`;
  return text
    .replace(/^Command failed: .*/u, "its credential_process failed.")
    .replaceAll(/\p{Cc}+/gu, " ")
    .trim();
}
