import { keyArgument } from "../arguments/byte-argument.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";

/** Keeps instances apart from the contenders of a lock or an election with the service's name. */
const ROOT = "services/";

/** The prefix of a service's instances. @throws RequestError `invalid` or `tooLarge`. */
export function servicePrefix(service: unknown): string {
  return `${ROOT}${nameArgument("service", service)}/`;
}

/** Without a slash, no service's keys lie among another's. @throws RequestError `invalid` or `tooLarge`. */
export function nameArgument(argument: string, name: unknown): string {
  if (typeof name !== "string" || name === "" || name.includes("/")) {
    throw invalidArgument(argument, name, `a name without a slash (the key is ${ROOT}SERVICE/ID)`);
  }
  keyArgument(name);
  return name;
}
