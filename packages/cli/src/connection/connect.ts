import {
  type ClientPlatform,
  QuorateClient,
  type QuorateClientOptions,
  systemPlatform,
} from "@quorate/client/lib";
import { dialerFor } from "@quorate/client/credentials";
import { Dialer } from "@quorate/wire/net";

import { CommandError } from "../shell/errors.ts";
import {
  connectionSettings,
  warnOfMixedClusters,
  markClusterSlow,
  onlyEndpoints,
  permittedEndpoints,
} from "./connection-settings.ts";

/**
 * Creates a client; all clients of the CLI come from here. It uses the credentials resolved for the
 * command's target cluster, unless `options` has its own `credentials`.
 */
export function connect({
  isInteractive = false,
  ...options
}: QuorateClientOptions & Pick<ClientPlatform, "isInteractive">): QuorateClient {
  const settings = options.credentials === undefined ? connectionSettings() : null;
  const platform = {
    ...systemPlatform,
    warn: warnOfMixedClusters,
    onSlow: markClusterSlow,
    isInteractive,
    sendsClusterId: settings?.clusterId !== undefined,
  };
  const limit =
    onlyEndpoints() === null
      ? {}
      : { endpoints: permittedEndpoints(options.endpoints ?? []), endpointsOnly: true };
  return new QuorateClient({ clientName: "quorate", ...settings, ...options, ...limit }, platform);
}

class TargetDialer extends Dialer {
  override dial(...[options]: Parameters<Dialer["dial"]>): ReturnType<Dialer["dial"]> {
    if (onlyEndpoints()?.includes(options.address) === false) {
      throw new CommandError("usage", `this command must connect to ${options.address}`, {
        why: ["--endpoints-only rules out that address"],
        try: ["run it without --endpoints-only, on a machine that reaches every node"],
      });
    }
    const dialing = dialerFor(connectionSettings()).dial(options);
    dialing.connected.then(
      ({ remoteHello }) => (remoteHello.isSlow === true ? markClusterSlow() : undefined),
      () => undefined,
    );
    return dialing;
  }
}

/**
 * Opens raw connections, without a client, using the credentials resolved for the command's target
 * cluster.
 */
export const dialer: Dialer = new TargetDialer();
