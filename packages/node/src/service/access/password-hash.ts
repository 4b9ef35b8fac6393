import crypto from "node:crypto";

/** The cost of one hash. It is stored with the hash, so that a later version can raise it. */
interface Argon2Cost {
  readonly memoryKiB: number;
  readonly passes: number;
  readonly parallelism: number;
}

/** OWASP's recommendation for argon2id. One hash takes about 60 ms. */
const DEFAULT_COST: Argon2Cost = { memoryKiB: 19 * 1024, passes: 2, parallelism: 1 };
const SALT_BYTES = 16;
/** The length of Argon2's output, which its specification calls the tag. */
const TAG_BYTES = 32;

/**
 * Matches a stored hash, in the standard format of the Password Hashing Competition (PHC). Each
 * parameter may have only a few digits, which limits how costly a hash can be to verify.
 */
const PHC_HASH_PATTERN =
  /^\$argon2id\$v=19\$m=(\d{2,6}),t=([1-9]),p=([1-9])\$([\w+/]{22})\$([\w+/]{43})$/u;

/** Checked in place of a missing hash, so that the time taken does not show which users exist. */
const DUMMY_HASH = formatPhcHash(DEFAULT_COST, Buffer.alloc(SALT_BYTES), Buffer.alloc(TAG_BYTES));

/** Hashes with a random salt, on a thread of libuv's pool. */
export async function hashPassword(password: string): Promise<string> {
  const salt = crypto.randomBytes(SALT_BYTES);
  return formatPhcHash(DEFAULT_COST, salt, await deriveTag(password, salt, DEFAULT_COST));
}

/**
 * Whether `password` matches `hash`. A null hash (an unknown user, or one without a password) never
 * matches, but takes just as long to check.
 */
export async function verifyPassword(password: string, hash: string | null): Promise<boolean> {
  const [, memoryKiB, passes, parallelism, salt, tag] =
    PHC_HASH_PATTERN.exec(hash ?? DUMMY_HASH) ?? [];
  if (salt === undefined || tag === undefined) return false;
  const derived = await deriveTag(password, Buffer.from(salt, "base64"), {
    memoryKiB: Number(memoryKiB),
    passes: Number(passes),
    parallelism: Number(parallelism),
  });
  return crypto.timingSafeEqual(derived, Buffer.from(tag, "base64")) && hash !== null;
}

function deriveTag(password: string, nonce: Buffer, cost: Argon2Cost): Promise<Buffer> {
  // Keyboards differ in whether "ä" is one code point or two (RFC 8265 §4.2).
  const message = password.normalize("NFC");
  const { memoryKiB: memory, passes, parallelism } = cost;
  const parameters = { message, nonce, memory, passes, parallelism, tagLength: TAG_BYTES };
  return new Promise((resolve, reject) => {
    crypto.argon2("argon2id", parameters, (error, tag) =>
      error === null ? resolve(tag) : reject(error),
    );
  });
}

function formatPhcHash(
  { memoryKiB, passes, parallelism }: Argon2Cost,
  salt: Buffer,
  tag: Buffer,
): string {
  const encoded = [salt, tag].map((bytes) => bytes.toString("base64").replaceAll("=", ""));
  return `$argon2id$v=19$m=${memoryKiB},t=${passes},p=${parallelism}$${encoded.join("$")}`;
}
