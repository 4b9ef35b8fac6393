import type { AccessChange, KeyRange, UserCertificate } from "@quorate/wire";
import { isAccessName, KEY_MAX_BYTES, LIMITS } from "@quorate/wire";
import type { StoreRefusal } from "../commands/kv-result.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import { endOf, isOneKey } from "../mvcc/key-range.ts";

const SERIAL = /^(?:0|[1-9a-f][\da-f]{0,63})$/u;
const ISSUER = /^[!-~]{1,64}$/u;

/**
 * Validates the parts of a list of changes that do not depend on the current state. Passwords are
 * not checked.
 */
export function checkChanges(changes: readonly AccessChange[]): StoreRefusal | null {
  if (changes.length > LIMITS.accessChanges.value) {
    const message = `one request can make at most ${LIMITS.accessChanges.value} changes: split the request`;
    return { code: "tooLarge", message };
  }
  for (const change of changes) {
    const message = checkNames(change) ?? checkArgument(change);
    if (message !== null) return { code: "invalid", message };
  }
  return null;
}

/**
 * Returns an error message for an invalid user or role name, or null. The message omits the name,
 * which may be a password that was typed in the wrong place.
 */
function checkNames(change: AccessChange): string | null {
  const rule = `has 1 to ${LIMITS.nameCharacters.value} of A-Z a-z 0-9 . _ - @, and starts with a letter or digit`;
  if ("user" in change && !isAccessName(change.user)) return `a user's name ${rule}`;
  return "role" in change && !isAccessName(change.role) ? `a role's name ${rule}` : null;
}

function checkArgument(change: AccessChange): string | null {
  if ("permission" in change) return checkRange(change.permission);
  if ("certificate" in change) return checkCertificate(change.certificate);
  return "serial" in change ? checkSerial(change.serial) : null;
}

function checkRange(range: KeyRange): string | null {
  const { key, rangeEnd } = range;
  if (key.length === 0) {
    return "a permission's key must not be empty; all keys start at a zero byte";
  }
  if (key.length > KEY_MAX_BYTES || rangeEnd.length > KEY_MAX_BYTES + 1) {
    return `a permission's key has at most ${KEY_MAX_BYTES} bytes`;
  }
  const end = isOneKey(range) ? null : endOf(range);
  const isReversed = end !== null && compareBytes(key, end) >= 0;
  return isReversed ? "a permission's range must end after its first key" : null;
}

function checkCertificate({ serial, issuer }: UserCertificate): string | null {
  if (!ISSUER.test(issuer)) return "a certificate's issuer has 1 to 64 printable characters";
  return checkSerial(serial);
}

function checkSerial(serial: string): string | null {
  return SERIAL.test(serial)
    ? null
    : "a serial number has 1 to 64 lower-case hexadecimal digits, without leading zeros";
}
