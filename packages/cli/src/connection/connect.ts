import { QuorateClient, type QuorateClientOptions, systemPlatform } from "@quorate/client/lib";
import { dialerFor } from "@quorate/client/credentials";
import { Dialer } from "@quorate/wire/net";

import { connectionSettings, warnOfMixedClusters, markClusterSlow } from "./connection-settings.ts";

/**
 * Creates every client of this process. It has the credentials of the command's target, unless
 * `options` has `credentials` of its own.
 */
export function connect(options: QuorateClientOptions): QuorateClient {
  const settings = options.credentials === undefined ? connectionSettings() : {};
  const platform = { ...systemPlatform, warn: warnOfMixedClusters, onSlow: markClusterSlow };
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

/** For connections that need no client. They have the credentials of the command's target. */
export const dialer: Dialer = new TargetDialer();
