import {
  ApplicationClient,
  ApplicationDefinition,
  ApplicationTypes,
  Credentials,
  HandlerPutOptions,
  NodeStatus,
  QuorateClient,
  QuorateClientOptions,
  RequestOptions,
} from "./client.cjs";
export type {
  AnyApplication,
  Application,
  ApplicationErrorCode,
  ClientProxy,
  ClusterOptions,
  CommandContext,
  DaemonCluster,
  NodeOptions,
  QueryHandler,
  RunningNode,
  StreamingApplication,
  TestCluster,
  TestStateMachine,
  TestTimer,
};
type AnyApplication =
  | Application
  | StreamingApplication
  | (Application & QueryHandler)
  | (StreamingApplication & QueryHandler);
interface Application {
  apply(command: Uint8Array, ...context: CommandContext[]): Uint8Array;
  save(): Uint8Array;
  load(state: Uint8Array): void;
  hash?(): Uint8Array | string;
  readonly hashVersion?: number;
}
export declare class ApplicationError extends Error {
  readonly name = "ApplicationError";
  readonly code: ApplicationErrorCode;
  constructor(code: ApplicationErrorCode, message: string, options?: ErrorOptions);
}
type ApplicationErrorCode = "apply" | "save" | "load" | "hash" | "missing";
interface ClientProxy {
  readonly client: QuorateClient;
  readonly clientOptions: QuorateClientOptions;
  cut(): void;
  cutWhen(condition: () => boolean | Promise<boolean>): Promise<boolean>;
  heal(): void;
}
interface ClusterOptions {
  readonly size?: number;
  readonly daemons?: boolean;
  readonly secure?: boolean;
  readonly etcd?: boolean;
  readonly application?: () => AnyApplication;
  readonly restoreFrom?: string;
  readonly onFailure?: (error: Error) => void;
  readonly settings?: Readonly<Record<string, unknown>>;
}
interface CommandContext {
  readonly index: number;
  readonly timeMs: number;
}
interface DaemonCluster extends Omit<TestCluster, "nodes"> {
  readonly nodes: readonly { readonly id: string; readonly address: string }[];
  leader(options?: { readonly timeoutMs?: number }): Promise<string>;
  kill(node: string): Promise<string>;
  restart(node: string): Promise<string>;
  pause(node: string): Promise<string>;
  resume(node: string): Promise<string>;
  partition(node: string, ...others: string[]): Promise<string[]>;
  heal(): Promise<void>;
}
interface NodeOptions {
  readonly id: string;
  readonly members: Readonly<Record<string, string>>;
  readonly dataDirectory: string;
  readonly clusterId?: string;
  readonly bootstrap?: boolean;
  readonly join?: boolean;
  readonly restoreFrom?: string;
  readonly application?: AnyApplication;
  readonly httpListen?: string | number;
  readonly etcdListen?: string | number;
  readonly settings?: Readonly<Record<string, unknown>>;
  readonly credentials?: string | Credentials;
  readonly onFailure?: (error: Error) => void;
}
interface QueryHandler {
  readonly answersQueries: true;
  query(query: Uint8Array): Uint8Array | null | undefined;
}
interface RunningNode extends AsyncDisposable {
  readonly id: string;
  readonly address: string;
  readonly httpAddress?: string | null;
  readonly etcdAddress?: string | null;
  readonly client: QuorateClient;
  readonly failure?: Error | null;
  status(): NodeStatus;
  caughtUp(options?: RequestOptions): Promise<void>;
  stop(): Promise<void>;
}
export declare function startCluster(
  options: ClusterOptions & { readonly daemons: true },
): Promise<DaemonCluster>;
export declare function startCluster(options?: ClusterOptions): Promise<TestCluster>;
export declare function startNode(options: NodeOptions): Promise<RunningNode>;
interface StreamingApplication extends Omit<Application, "save" | "load"> {
  save(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  loadChunks(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}
interface TestCluster extends AsyncDisposable {
  readonly nodes: readonly RunningNode[];
  readonly endpoints: readonly string[];
  readonly etcdEndpoints?: readonly string[];
  readonly credentials?: string | false;
  readonly client: QuorateClient;
  proxy(): Promise<ClientProxy>;
  heal(): Promise<void>;
  stop(): Promise<void>;
}
export declare function testStateMachine<Definition extends ApplicationTypes>(
  definition: Definition,
  options?: { readonly timeMs?: number | undefined; readonly user?: string | null | undefined },
): TestStateMachine<Definition>;
interface TestStateMachine<
  Definition extends ApplicationTypes,
> extends ApplicationClient<Definition> {
  readonly timeMs: number;
  user: string | null;
  readonly keys: ReadonlyMap<string, string>;
  put(key: string | Uint8Array, value: string | Uint8Array, options?: HandlerPutOptions): void;
  delete(key: string | Uint8Array): void;
  readonly state: Definition extends ApplicationDefinition<
    infer State,
    infer _Commands,
    infer _Queries
  >
    ? State
    : unknown;
  readonly timers: readonly TestTimer[];
  upgrade<Next extends ApplicationTypes>(next: Next): TestStateMachine<Next>;
  advance(durationMs: number): void;
}
interface TestTimer {
  readonly id: string;
  readonly atMs: number;
  readonly command: string;
  readonly argument: unknown;
  readonly failures: number;
}
