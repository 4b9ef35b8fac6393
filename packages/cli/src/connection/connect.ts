import {
  type ClientPlatform,
  QuorateClient,
  type QuorateClientOptions,
  systemPlatform,
} from "@quorate/client/lib";
import { dialerFor } from "@quorate/client/credentials";
import { Dialer } from "@quorate/wire/net";

import { connectionSettings, warnOfMixedClusters, markClusterSlow } from "./connection-settings.ts";

/**
 * Creates a client; all clients of the CLI come from here. It uses the credentials resolved for the
 * command's target cluster, unless `options` has its own `credentials`.
 */
export function connect({
  isInteractive = false,
  ...options
}: QuorateClientOptions & Pick<ClientPlatform, "isInteractive">): QuorateClient {
  const settings = options.credentials === undefined ? connectionSettings() : {};
  const platform = {
    ...systemPlatform,
    warn: warnOfMixedClusters,
    onSlow: markClusterSlow,
    isInteractive,
  };
  return new QuorateClient({ clientName: "quorate", ...settings, ...options }, platform);
}

class TargetDialer extends Dialer {
  override dial(...[options]: Parameters<Dialer["dial"]>): ReturnType<Dialer["dial"]> {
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
