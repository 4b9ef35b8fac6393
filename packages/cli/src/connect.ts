import type { QuorateClientOptions } from "@quorate/wire/client";
import { QuorateClient } from "@quorate/wire/client";

/** Creates every client of this process, so that connection settings have one place. */
export function connect(options: QuorateClientOptions): QuorateClient {
  return new QuorateClient({ clientName: "quorate", ...options });
}
