import type { KeyValue, LogIndex } from "@quorate/wire";

interface Condition {
  readonly ifRevision: number | null;
}

/**
 * What a workload needs of a client. `QuorateClient` is one. A request fails with a `RequestError`,
 * and the optional fields of a result are recorded if the client's API has them.
 */
export interface WorkloadClient {
  readonly endpoints: readonly string[];
  get(
    key: string,
    options: { readonly endpoint?: string },
  ): Promise<{ readonly found: KeyValue | null; readonly appliedIndex?: LogIndex }>;
  put(
    key: string,
    value: string,
    condition: Condition,
  ): Promise<{ readonly revision: number; readonly created?: boolean; readonly index?: LogIndex }>;
  delete(
    key: string,
    condition: Condition,
  ): Promise<{ readonly revision: number; readonly deleted: boolean; readonly index?: LogIndex }>;
  close(): Promise<void>;
}
