import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, resolve } from "node:path";

import { decodeFile, expandHome, parseLenientJson } from "@quorate/wire/text";

import type { ConfigFault } from "./config-error.ts";
import type { RawSettings } from "./node-config.ts";
import { TLS_FILE_SETTINGS } from "./security-config.ts";

/** The settings in a file. If it cannot be read, they are empty and `fault` gives the reason. */
interface ReadSettings {
  readonly settings: RawSettings;
  readonly fault: ConfigFault | null;
}

/** Reads a configuration file. Accepts byte-order marks and trailing commas. */
export function readConfigFile(path: unknown): ReadSettings {
  if (typeof path !== "string") return refuse("has no value", "--config FILE");
  const file = expandHome(path, homedir, existsSync);
  let content: unknown;
  try {
    const text = decodeFile(readFileSync(file));
    if (text === null) return refuse(`${path} is not UTF-8`, "save it as UTF-8");
    content = parseLenientJson(text);
  } catch (error) {
    const why = error instanceof Error ? error.message : "unknown";
    return refuse(`${path} cannot be read: ${why}`, "the path of a file with one JSON object");
  }
  if (typeof content === "object" && content !== null && !Array.isArray(content)) {
    return { settings: withFilesIn(dirname(file), content as RawSettings), fault: null };
  }
  return refuse(`${path} does not contain a JSON object`, 'one JSON object, as in {"name": "n1"}');
}

/** Resolves the paths of TLS files, so that a configuration's folder can be copied anywhere. */
function withFilesIn(folder: string, settings: RawSettings): RawSettings {
  const resolved = TLS_FILE_SETTINGS.flatMap((key) => {
    const path = settings[key];
    return typeof path === "string" && /^[^~$]/u.test(path) ? [[key, resolve(folder, path)]] : [];
  });
  return { ...settings, ...Object.fromEntries(resolved) } as RawSettings;
}

function refuse(problem: string, remedy: string): ReadSettings {
  return { settings: {}, fault: { key: "config", problem, remedy } };
}
