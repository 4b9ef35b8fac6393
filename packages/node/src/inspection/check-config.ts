import { visibleText } from "@quorate/wire/text";
import type { SettingSources } from "../config/command-line.ts";
import { ConfigError, formatConfigError } from "../config/config-error.ts";
import { describeSettings } from "../config/effective-settings.ts";
import type { NodeConfig } from "../config/node-config.ts";
import { checkApplicationModule } from "../embedding/application-module.ts";
import { checkTlsMaterial } from "../security/tls-material.ts";
import { isBootstrapped } from "../storage/index.ts";
import { withNodeNameAndAddresses } from "../server/own-name.ts";
import { EXIT } from "../server/process-end.ts";

interface CheckResult {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
}

/**
 * Implements `quorated --check-config`. It writes nothing and does not open the database, which a
 * running node may be using.
 */
export async function checkConfig(
  parsedConfig: NodeConfig,
  sources: SettingSources,
): Promise<CheckResult> {
  const errors: ConfigError[] = [];
  const collect = (error: unknown): null => {
    if (!(error instanceof ConfigError)) throw error;
    errors.push(error);
    return null;
  };
  const warnings: string[] = [];
  const configWithName = await withNodeNameAndAddresses(parsedConfig, undefined, false).catch(
    (error: unknown) => {
      if (!isBootstrapped(parsedConfig.dataDirectory)) return collect(error);
      warnings.push(
        "this machine is not in initial-cluster; the data directory has the node's name",
      );
      return null;
    },
  );
  const config = configWithName ?? parsedConfig;
  if (configWithName === null && config.security?.source.kind === "external") {
    warnings.push("tls-cert cannot be checked without the node's name: pass --name");
  } else {
    warnings.push(...((await checkTlsMaterial(config).catch(collect)) ?? []));
  }
  if (config.app !== undefined) await checkApplicationModule(config.app).catch(collect);
  const stdout = describeSettings(config, sources);
  const stderr = warnings.map((warning) => `warning: ${visibleText(warning)}\n`).join("");
  if (errors.length === 0) {
    return { stdout: `${stdout}\nThe configuration is valid.\n`, stderr, exitCode: 0 };
  }
  const combinedError = new ConfigError(errors.flatMap(({ faults }) => faults));
  return {
    stdout,
    stderr: stderr + formatConfigError(combinedError),
    exitCode: EXIT.configuration,
  };
}
