import type { QuorateClientOptions } from "@quorate/wire/client";
import { QuorateClient } from "@quorate/wire/client";
import { Dialer } from "@quorate/wire/net";

/** Creates every client of this process, so that connection settings have one place. */
export function connect(options: QuorateClientOptions): QuorateClient {
  return new QuorateClient({ clientName: "quorate", ...options });
}

/** For connections that need no client. */
export const dialer: Dialer = new Dialer();
