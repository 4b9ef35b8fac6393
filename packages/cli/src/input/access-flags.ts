import type { GlobalOptions } from "./context.ts";
import { CommandError } from "../shell/errors.ts";

/**
 * Parses `--credentials` or `--config`. An empty value, from an unset shell variable, must not fall
 * back to other credentials. Contents are refused because hints repeat the flag.
 */
export function fileArgument(text: string): string {
  if (text.trim() !== "" && !/^\s*\{|-----BEGIN /u.test(text)) return text;
  throw new CommandError("usage", "--credentials and --config take the path of a file", {
    try: ["--credentials shop.creds", "--config prod/quorate.json"],
  });
}

/** The flags that give another command the same credentials, except for the password. */
export function accessFlags({ config, credentials, user }: GlobalOptions): string[] {
  const files = [config, credentials].flatMap((file) =>
    file?.isFlagged === true ? [file.source, file.path] : [],
  );
  return user === null ? files : [...files, "--user", user];
}
