import { userInfo } from "node:os";

/** By convention, the home directory of a user that has none. */
export const NONEXISTENT_HOME_PATH = "/nonexistent";

/**
 * The home directory in this user's passwd entry. The user of a service or container may have no
 * entry.
 */
export function passwdHome(): string {
  try {
    return userInfo().homedir;
  } catch {
    return NONEXISTENT_HOME_PATH;
  }
}
