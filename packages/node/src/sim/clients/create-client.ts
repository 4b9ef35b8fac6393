import type { QuorateClient } from "@quorate/wire/client";

/** What a client is made of: a test replaces one to break it and see it caught. */
export type CreateClient = (
  ...given: ConstructorParameters<typeof QuorateClient>
) => Pick<QuorateClient, "put" | "delete" | "get" | "close">;
