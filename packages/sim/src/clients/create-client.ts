import type { QuorateClient } from "@quorate/client/lib";

/** Creates a client. A test can supply a broken one, to prove that the checkers catch it. */
export type CreateClient = (
  ...args: ConstructorParameters<typeof QuorateClient>
) => Pick<QuorateClient, "put" | "delete" | "get" | "close">;
