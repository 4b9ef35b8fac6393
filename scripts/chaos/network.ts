/** One direction between two nodes. */
export interface Link {
  readonly from: string;
  readonly to: string;
}

/** The effect on the packets of an impaired link. */
export type Impairment =
  | { readonly kind: "drop" }
  /** Connections are reset, as if by the other side. */
  | { readonly kind: "reset" }
  | { readonly kind: "loss"; readonly percent: number }
  | { readonly kind: "delay"; readonly ms: number };

/** Links that are impaired now. */
export interface ImpairedLinks {
  /** Heals the links. Resolves to the observed effect, or null if there was none. */
  heal(): Promise<string | null>;
}

/** A node's addresses, and the command prefix that runs it in its network. */
export interface NetworkAttachment {
  readonly address: string;
  /** For etcd's API. */
  readonly etcdAddress: string;
  readonly commandPrefix: readonly string[];
}

/** Connects the nodes, and impairs their links. */
export interface ChaosNetwork {
  /** Shown in the report. */
  readonly mechanism: string;
  /** Why links cannot be impaired in this way, or null if they can. */
  impossible(kind: Impairment["kind"]): string | null;
  /** Connects one more node. */
  attach(id: string): Promise<NetworkAttachment>;
  impair(links: readonly Link[], impairment: Impairment): Promise<ImpairedLinks>;
}
