import { ConnectionOptions, TlsOptions as TlsOptions$1 } from "node:tls";
export {
  type AccessInfo,
  type AddUserOptions,
  type AnswersTo,
  type ApplicationClient,
  type ApplicationDefinition,
  type ApplicationTypes,
  type Attempt,
  type Auth,
  type AuthChange,
  type AuthChangeOptions,
  type AuthChangeResult,
  type BackupErrorCode,
  type BackupHeader,
  type BackupProgress,
  type BackupSummary,
  type BackupTarget,
  type Branches,
  type ByteSource,
  type CallArguments,
  type CallResult,
  type CallSignature,
  type CallsByName,
  type ChangeMembersOptions,
  type ChangeMembersResult,
  type ClientErrorCode,
  type ClientPlatform,
  type CommandHandlerContext,
  type CommandOptions,
  type CompactResult,
  type Compare,
  type CompareOperands,
  type CompareOperator,
  type ConditionalPutOptions,
  type ConditionalPutResult,
  type ConnectionError,
  type ConnectionMessage,
  type Credentials,
  type Decoder,
  type DeleteAnswer,
  type DeleteOptions,
  type DeleteRangeOptions,
  type DeleteRangeResult,
  type DeleteResult,
  type DescribedEntry,
  type Discovery,
  type DiskFault,
  type ErrorReason,
  type FinishUpgradeOptions,
  type FinishUpgradeResult,
  type Gate,
  type GetOptions,
  type GetResult,
  type GrantLeaseOptions,
  type HandlerCaller,
  type HandlerContext,
  type HandlerPutOptions,
  type HandlerRange,
  type HeldWork,
  type HistoryChange,
  type HistoryOptions,
  type HistoryStream,
  type Holding,
  type IncrementAnswer,
  type IncrementChoices,
  type IncrementOptions,
  type InvalidEntry,
  type InvalidValueOptions,
  type JsonChange,
  type JsonEvent,
  type JsonGetResult,
  type JsonListOptions,
  type JsonListResult,
  type JsonPutOptions,
  type JsonRecord,
  type JsonUpdateOptions,
  type JsonValues,
  type JsonWatchOptions,
  type KeyEvent,
  type KeyPermission,
  type KeyRange,
  type KeyReader,
  type KeySpace,
  type Keys,
  type LeadOptions,
  type LeaderWork,
  type Leadership,
  type Leading,
  type Lease,
  type LeaseId,
  type LeaseReference,
  type LinkFault,
  type ListAnswer,
  type ListOptions,
  type ListResult,
  type Lock,
  type LockOptions,
  type Measurement,
  type MemberStatus,
  type Mirror,
  type MirrorChange,
  type MirrorChangeStream,
  type MirrorEntry,
  type MirrorEvent,
  type MirrorOptions,
  type MirrorState,
  type MoveLeaderResult,
  type NodeEvent,
  type NodeInspector,
  type NodeStatus,
  type OrDefault,
  type PeerStatus,
  type PermissionType,
  type Permit,
  type PlaintextClient,
  type PutAnswer,
  type PutChoices,
  type PutOptions,
  type PutResult,
  type QueryAnswer,
  type QueryHandlerContext,
  type QueryOptions,
  type QuorateClientOptions,
  type RangeOptions,
  type RecordFilter,
  type RecordStream,
  type RegisterOptions,
  type Registration,
  type RegistrationState,
  type RequestEndMessage,
  type RequestOptions,
  type RequestRetryMessage,
  type RequestStartMessage,
  type ResumePoint,
  type RevertAction,
  type RevertOptions,
  type RevertPreview,
  type RevertResult,
  type RevertStep,
  type RevertSummary,
  type RevokeCertificateOptions,
  type RevokeLeaseOptions,
  type RoleInfo,
  type SaveBackupOptions,
  type ScheduledCall,
  type SecurityOptions,
  type SecurityStatus,
  type SelectOptions,
  type Semaphore,
  type ServiceInstance,
  type SkipReason,
  type SortOrder,
  type SortTarget,
  type StandardSchema,
  type StateMachineOptions,
  type StatusOptions,
  type Step,
  type Steps,
  type StoredRecord,
  type StoredValue,
  type SubscribeOptions,
  type Subscription,
  type SubscriptionHandlers,
  type TermRun,
  type TimeToLive,
  type TimeToLiveOptions,
  type TlsOptions,
  type TracePage,
  type TransactOptions,
  type TransactionOutcome,
  type TransactionResult,
  type Tx,
  type TxListOptions,
  type TxPutOptions,
  type TypedApplication,
  type UnchangedSince,
  type UserCertificate,
  type UserInfo,
  type Validator,
  type ValueResult,
  type Watch,
  type WatchChange,
  type WatchOptions,
  type WeakLink,
  type WriteOptions,
  op_d_exports as op,
};
declare const ACCESS_INFO: {
  accessRevision: Field<number>;
  isTlsRequired: Field<boolean>;
  isAuthEnabled: Field<boolean>;
  users: Field<readonly UserInfo[]>;
  roles: Field<readonly RoleInfo[]>;
};
type AccessChange<Secret = string> =
  | { readonly kind: "addUser"; readonly user: string; readonly password: Secret | null }
  | { readonly kind: "deleteUser"; readonly user: string }
  | { readonly kind: "setPassword"; readonly user: string; readonly password: Secret | null }
  | { readonly kind: "grantRole" | "revokeRole"; readonly user: string; readonly role: string }
  | { readonly kind: "addRole" | "deleteRole"; readonly role: string }
  | { readonly kind: "grantPermission"; readonly role: string; readonly permission: KeyPermission }
  | { readonly kind: "revokePermission"; readonly role: string; readonly range: KeyRange }
  | {
      readonly kind: "addCertificate";
      readonly user: string;
      readonly certificate: UserCertificate;
    }
  | { readonly kind: "revokeCertificate"; readonly user: string; readonly serial: string }
  | { readonly kind: "requireTls" | "enableAuth" | "disableAuth" };
interface AccessInfo extends ObjectOf<typeof ACCESS_INFO> {}
interface Address {
  readonly host: string;
  readonly port: number;
}
declare const ADDRESS_FIELDS: { id: Field<string>; address: Field<string> };
interface AddUserOptions extends RequestOptions {
  readonly password?: string | null;
  readonly roles?: readonly string[];
}
type AimedFault = WeakLink | DiskFault | Gate;
export declare const ALL_KEYS: { readonly prefix: string };
type AnsweredBy = "session" | "anyNode" | "anyMember" | "leader";
export declare class AnswerError extends QuorateError {
  readonly name = "AnswerError";
  readonly code: RequestErrorCode;
  readonly outcome: Outcome;
  readonly leaderId: NodeId | null;
  readonly leaderAddress: string | null;
  readonly compactRevision?: number | null;
  readonly reason?: ErrorReason;
  readonly user?: string;
  constructor(reply: ErrorReply);
}
type AnswersTo<Given extends Steps> = {
  readonly [At in keyof Given]: Given[At] extends Step<infer Answer> ? Answer : never;
};
interface ApplicationClient<Definition extends ApplicationTypes = ApplicationTypes> {
  apply<Name extends keyof CallsByName<Definition, "commands">>(
    name: Name,
    ...rest: CallArguments<CallsByName<Definition, "commands">[Name], OrDefault<RequestOptions>>
  ): Promise<CallResult<CallsByName<Definition, "commands">[Name]>>;
  query<Name extends keyof CallsByName<Definition, "queries">>(
    name: Name,
    ...rest: CallArguments<CallsByName<Definition, "queries">[Name], OrDefault<QueryOptions>>
  ): Promise<CallResult<CallsByName<Definition, "queries">[Name]>>;
}
interface ApplicationDefinition<State, Commands = never, Queries = never> extends ApplicationTypes<
  Commands,
  Queries
> {
  (): TypedApplication;
  command<Name extends string, Value, Result, Input = Value>(
    name: Name,
    input: Validator<Value, Input>,
    run: (
      state: State,
      input: Value,
      context: CommandHandlerContext<Commands | CallSignature<Name, Input>>,
    ) => Result,
    options?: CommandOptions,
  ): ApplicationDefinition<State, Commands | CallSignature<Name, Input, Result>, Queries>;
  command<Name extends string, Result>(
    name: Name,
    run: (
      state: State,
      input: undefined,
      context: CommandHandlerContext<Commands | CallSignature<Name, undefined>>,
    ) => Result,
    options?: CommandOptions,
  ): ApplicationDefinition<State, Commands | CallSignature<Name, undefined, Result>, Queries>;
  query<Name extends string, Value, Result, Input = Value>(
    name: Name,
    input: Validator<Value, Input>,
    run: (state: State, input: Value, context: QueryHandlerContext) => Result,
  ): ApplicationDefinition<
    State,
    Commands,
    Queries | CallSignature<Name, Input, QueryAnswer<Result>>
  >;
  query<Name extends string, Result>(
    name: Name,
    run: (state: State, input: undefined, context: QueryHandlerContext) => Result,
  ): ApplicationDefinition<
    State,
    Commands,
    Queries | CallSignature<Name, undefined, QueryAnswer<Result>>
  >;
}
interface ApplicationTypes<Commands = CallSignature, Queries = CallSignature> {
  readonly types?: { readonly commands: Commands; readonly queries: Queries };
}
interface Attempt {
  readonly endpoint: string;
  readonly nodeId: NodeId | null;
  readonly error: ConnectionError | AnswerError;
}
declare class Auth {
  #private;
  info(options?: OrDefault<RequestOptions>): Promise<AccessInfo>;
  change(
    changes: readonly AuthChange[],
    options?: OrDefault<AuthChangeOptions>,
  ): Promise<AuthChangeResult>;
  addUser(user: string, options?: OrDefault<AddUserOptions>): Promise<AuthChangeResult>;
  deleteUser(user: string, options?: OrDefault<RequestOptions>): Promise<AuthChangeResult>;
  revokeCertificate(
    user: string,
    serial: string,
    options?: OrDefault<RevokeCertificateOptions>,
  ): Promise<AuthChangeResult>;
  setPassword(
    user: string,
    password: string | null,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult>;
  grantRole(
    user: string,
    role: string,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult>;
  revokeRole(
    user: string,
    role: string,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult>;
  addRole(role: string, options?: OrDefault<RequestOptions>): Promise<AuthChangeResult>;
  deleteRole(role: string, options?: OrDefault<RequestOptions>): Promise<AuthChangeResult>;
  grantPermission(
    role: string,
    type: PermissionType,
    keys: Keys,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult>;
  revokePermission(
    role: string,
    keys: Keys,
    options?: OrDefault<RequestOptions>,
  ): Promise<AuthChangeResult>;
}
type AuthChange =
  | Exclude<AccessChange, { readonly kind: "addUser" | "grantPermission" | "revokePermission" }>
  | { readonly kind: "addUser"; readonly user: string; readonly password?: string | null }
  | {
      readonly kind: "grantPermission";
      readonly role: string;
      readonly type: PermissionType;
      readonly keys: Keys;
    }
  | { readonly kind: "revokePermission"; readonly role: string; readonly keys: Keys };
interface AuthChangeOptions extends RequestOptions {
  readonly force?: boolean;
}
interface AuthChangeResult {
  readonly accessRevision: number;
}
export declare class BackupError extends QuorateError {
  readonly name = "BackupError";
  readonly code: BackupErrorCode;
  constructor(code: BackupErrorCode, message: string, options?: ErrorOptions);
}
type BackupErrorCode = "foreign" | "unsupportedVersion" | "incomplete" | "damaged" | "file";
interface BackupHeader extends Of<typeof HEADER> {}
interface BackupProgress {
  readonly stage: "receiving" | "verifying";
  readonly endpoint: string;
  readonly bytes: number;
  readonly totalBytes: number;
  readonly isDisputed?: true;
}
interface BackupSummary {
  readonly id: string;
  readonly header: BackupHeader;
  readonly contentBytes: number;
  readonly sizeBytes: number;
}
type BackupTarget = string | ((chunk: Uint8Array) => unknown);
interface Branches<Success extends Steps = Steps, Failure extends Steps = Steps> {
  readonly compare?: readonly Compare[];
  readonly success?: Success;
  readonly failure?: Failure;
}
type ByteSource = string | ArrayBufferView | ArrayBuffer | SharedArrayBuffer;
interface ByteStream {
  readonly connecting: boolean;
  readonly destroyed: boolean;
  readonly writableLength: number;
  readonly readableLength?: number | undefined;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly encrypted?: boolean | undefined;
  readonly remoteCertificate?: RemoteCertificate | undefined;
  setNoDelay(noDelay: boolean): unknown;
  write(chunk: Uint8Array, onSent?: () => void): unknown;
  cork(): void;
  uncork(): void;
  pause(): unknown;
  resume(): unknown;
  end(): unknown;
  destroy(): unknown;
  on<Name extends keyof StreamEvents>(event: Name, listener: StreamEvents[Name]): unknown;
  once(event: "connect" | "close", listener: () => void): unknown;
}
type ByType<C> = {
  readonly [
    One in C as One extends Codec<infer M extends { type: string }> ? M["type"] : never
  ]: One;
};
type CallArguments<Call, Options> =
  Call extends CallSignature<string, infer Input>
    ? undefined extends Input
      ? [input?: Input, options?: Options]
      : [input: Input, options?: Options]
    : never;
type CallResult<Call> = Call extends CallSignature ? Call["result"] : never;
type CallsByName<Definition extends ApplicationTypes, Kind extends "commands" | "queries"> = {
  [Call in NonNullable<Definition["types"]>[Kind] as Call["name"]]: Call;
};
interface CallSignature<Name = string, Input = unknown, Result = unknown> {
  readonly name: Name;
  readonly input: Input;
  readonly result: Result;
}
declare const CERTIFICATE: Structure<{
  serial: Field<string>;
  expiresAtMs: Field<number>;
  issuer: Field<string>;
}>;
type CertificateFailure =
  | "untrusted"
  | "expired"
  | "notYetValid"
  | "revoked"
  | "otherCluster"
  | "wrongIdentity";
interface ChangeMembersOptions extends RequestOptions {
  readonly expectedConfigurationIndex?: number | null;
  readonly force?: boolean;
  readonly dryRun?: boolean;
}
interface ChangeMembersResult {
  readonly configurationIndex: LogIndex;
  readonly steps: readonly string[];
  readonly isComplete: boolean;
}
type ClientErrorCode =
  | RequestErrorCode
  | "unreachable"
  | "timeout"
  | "connectionLost"
  | "canceled"
  | "closed"
  | "tooManyOutstanding"
  | "historyChanged"
  | "mixedClusters"
  | "invalidValue"
  | "untrustedNode";
interface ClientPlatform {
  readonly stack: NetworkStack;
  readonly random: () => number;
  readonly newBootId: () => string;
  readonly uptimeMs?: () => number;
  readonly defaultCredentials?: () => string | undefined;
  readonly warn?: (message: string) => void;
  readonly onSlow?: () => void;
  readonly isInteractive?: boolean;
}
interface Clock {
  nowMs(): number;
  after(delayMs: number, fn: () => void): StackTimer;
}
interface Codec<M> {
  readonly type: string;
  readonly code: number;
  readonly schema: Schema;
  toFields(message: M, code: number): unknown[];
  fromFields(fields: Fields): M;
}
interface CommandHandlerContext<Commands = CallSignature>
  extends HandlerContext, KeyReader, HandlerCaller {
  readonly put: (
    key: string | Uint8Array,
    value: string | Uint8Array,
    options?: HandlerPutOptions,
  ) => void;
  readonly delete: (key: string | Uint8Array) => void;
  readonly schedule: <Later extends string = never>(
    id: string,
    atMs: number,
    ...call: ScheduledCall<Commands> | [name: NoInfer<Later>, input?: unknown]
  ) => void;
  readonly cancel: (id: string) => boolean;
}
interface CommandOptions {
  readonly allowWhenFull?: boolean | undefined;
}
interface CompactResult {
  readonly revision: number;
}
export declare function compare<Target extends keyof CompareOperands>(
  keys: Keys,
  target: Target,
  operator: CompareOperator,
  operand: CompareOperands[Target],
): Compare;
type Compare = KeyRange & { readonly result: CompareResult } & (
    | { readonly target: "version" | "create" | "mod"; readonly operand: number }
    | { readonly target: "value"; readonly operand: Uint8Array }
    | { readonly target: "lease"; readonly operand: LeaseId | null }
  );
declare const COMPARE_RESULTS: readonly ["equal", "greater", "less", "notEqual"];
interface CompareOperands {
  readonly version: number;
  readonly create: number;
  readonly mod: number;
  readonly value: ByteSource;
  readonly lease: LeaseReference | null;
}
type CompareOperator = "=" | "!=" | ">" | "<";
type CompareResult = (typeof COMPARE_RESULTS)[number];
interface ConditionalPutOptions
  extends RequestOptions, Pick<PutOptions, "lease" | "ttlMs" | "keepTtl"> {}
interface ConditionalPutResult extends WritePosition {
  readonly succeeded: boolean;
  readonly found: StoredRecord | null;
}
declare const CONNECTION_ERROR_KINDS: readonly [
  "refused",
  "timeout",
  "unresolved",
  "reset",
  "silent",
  "protocol",
  "helloRefused",
  "closed",
  "overflow",
];
declare class ConnectionError extends QuorateError {
  readonly name = "ConnectionError";
  readonly code: ConnectionErrorKind;
  readonly address: string;
  readonly refusal: HelloRefused | null;
  readonly accepted: boolean;
  readonly tlsFailure?: TlsFailure | null;
  constructor(
    kind: ConnectionErrorKind,
    address: string,
    details: {
      message: string;
      cause?: unknown;
      refusal?: HelloRefused;
      accepted?: boolean;
      tlsFailure?: TlsFailure | null;
    },
  );
  get kind(): ConnectionErrorKind;
}
type ConnectionErrorKind = (typeof CONNECTION_ERROR_KINDS)[number];
interface ConnectionMessage {
  readonly clientName: string;
  readonly endpoint: string;
  readonly state: "connected" | "disconnected" | "unreachable";
  readonly code: ConnectionErrorKind | null;
}
interface Credentials {
  readonly format: "quorate-credentials";
  readonly version: 1;
  readonly clusterId: string | null;
  readonly endpoints: readonly string[];
  readonly ca: string;
  readonly user?: string;
  readonly certificate?: string;
  readonly key?: string;
  readonly password?: string;
}
type CredentialsFields = Omit<Credentials, "format" | "version">;
type Decoder<Value> = (record: StoredRecord) => Value | Promise<Value>;
export declare function defineStateMachine<State extends object>(
  state: State,
  options?: StateMachineOptions,
): ApplicationDefinition<State>;
interface DeleteAnswer {
  readonly kind: "deleteRange";
  readonly deleted: number;
  readonly prevKvs: readonly StoredRecord[];
}
interface DeleteChoices {
  readonly prevKv?: boolean;
}
interface DeleteOperation extends KeyRange {
  readonly kind: "deleteRange";
  readonly prevKv: boolean;
}
interface DeleteOptions extends WriteOptions {
  readonly prevKv?: boolean;
}
declare function deleteRange(keys: Keys, options?: OrDefault<DeleteChoices>): Step<DeleteAnswer>;
interface DeleteRangeOptions extends RequestOptions {
  readonly prevKv?: boolean;
}
interface DeleteRangeResult extends WritePosition {
  readonly deleted: number;
  readonly prevKvs: readonly StoredRecord[];
}
interface DeleteResult extends WritePosition {
  readonly deleted: boolean;
  readonly prevKv?: StoredRecord | null;
}
export declare function describeAttempt({ endpoint, nodeId, error }: Attempt): string;
declare const DESCRIBED_ENTRY: Structure<{
  index: Field<number>;
  term: Field<number>;
  kind: Field<string>;
  text: Field<string>;
  outcome: Optional<string>;
}>;
interface DescribedEntry extends Of<typeof DESCRIBED_ENTRY> {}
interface Discovery<Value = string>
  extends
    Pick<
      Mirror<Value>,
      "revision" | "state" | "ageMs" | "error" | "invalidEntries" | "waitFor" | "close"
    >,
    AsyncIterable<readonly ServiceInstance<Value>[]>,
    AsyncDisposable {
  readonly instances: readonly ServiceInstance<Value>[];
}
interface DiskFault extends ObjectOf<typeof FIELDS_BY_FAULT_KIND.disk, { readonly kind: "disk" }> {}
declare const ERROR_DEFINITIONS: {
  readonly notLeader: { readonly retry: "elsewhere"; readonly text: "this node is not the leader" };
  readonly noLeader: {
    readonly retry: "elsewhere";
    readonly text: "this node knows of no leader: an election is in progress, or it cannot reach a majority";
  };
  readonly leadershipLost: {
    readonly retry: "elsewhere";
    readonly text: "leadership was lost while the request was in flight";
  };
  readonly proposalDropped: {
    readonly retry: "elsewhere";
    readonly text: "a new leader overwrote the request's log entry, so it was not applied; retry";
  };
  readonly transferring: {
    readonly retry: "elsewhere";
    readonly text: "a leadership transfer is in progress; retry shortly";
  };
  readonly overloaded: {
    readonly retry: "later";
    readonly text: "too many writes are waiting to be committed; retry later";
  };
  readonly tooLarge: { readonly retry: "never"; readonly text: "the request is too large" };
  readonly invalid: { readonly retry: "never"; readonly text: "the request is invalid" };
  readonly stopping: {
    readonly retry: "elsewhere";
    readonly text: "this node is stopping; use another node";
  };
  readonly transferFailed: {
    readonly retry: "never";
    readonly text: "the leadership transfer failed";
  };
  readonly conditionFailed: {
    readonly retry: "never";
    readonly text: "the key is not at the expected revision";
  };
  readonly sessionExpired: {
    readonly retry: "never";
    readonly text: "the session has expired or never existed";
  };
  readonly behind: {
    readonly retry: "later";
    readonly text: "this node has not applied the requested revision yet; retry, or use another node";
  };
  readonly tooStale: {
    readonly retry: "later";
    readonly text: "this node's state may be older than the read allows; use another node";
  };
  readonly changeInProgress: {
    readonly retry: "later";
    readonly text: "another membership change is in progress; retry when it has finished";
  };
  readonly notReady: {
    readonly retry: "later";
    readonly text: "the new leader has not committed an entry yet; retry shortly";
  };
  readonly conflict: {
    readonly retry: "never";
    readonly text: "membership no longer matches the expected configuration; list the members again";
  };
  readonly quorumAtRisk: {
    readonly retry: "never";
    readonly text: "after this change, too few voters would be responding to form a quorum";
  };
  readonly storageFull: {
    readonly retry: "later";
    readonly text: "the leader's disk is full: free some space on it; reads still work";
  };
  readonly notMember: {
    readonly retry: "elsewhere";
    readonly text: "this node was removed from the cluster; use another node";
  };
  readonly faultsNotAllowed: {
    readonly retry: "elsewhere";
    readonly text: "fault injection is disabled: this node was not started with --allow-faults";
  };
  readonly compacted: {
    readonly retry: "never";
    readonly text: "the revision is compacted, and can no longer be read";
  };
  readonly futureRevision: {
    readonly retry: "never";
    readonly text: "the store has not reached the revision yet";
  };
  readonly keyNotFound: { readonly retry: "never"; readonly text: "there is no such key" };
  readonly leaseNotFound: {
    readonly retry: "never";
    readonly text: "there is no such lease: it has expired, was revoked, or never existed";
  };
  readonly leaseExists: {
    readonly retry: "never";
    readonly text: "a lease with this id already exists";
  };
  readonly leaseTtlTooLarge: {
    readonly retry: "never";
    readonly text: "a lease's TTL can be at most 9,000,000,000 seconds";
  };
  readonly tooManyOperations: {
    readonly retry: "never";
    readonly text: "the transaction has more operations than the nodes' setting max-txn-ops allows, or is nested too deeply";
  };
  readonly duplicateKey: {
    readonly retry: "never";
    readonly text: "a transaction cannot change the same key twice";
  };
  readonly notUpgraded: {
    readonly retry: "later";
    readonly text: "this feature is not enabled yet: a member runs an older version, or has not been up yet; upgrade or start that member, and run quorate finish-upgrade if the upgrade is held";
  };
  readonly unauthenticated: {
    readonly retry: "never";
    readonly text: "this cluster requires authentication: connect with a credentials file, or a user and password";
  };
  readonly permissionDenied: { readonly retry: "never"; readonly text: "permission denied" };
  readonly userNotFound: { readonly retry: "never"; readonly text: "there is no such user" };
  readonly userExists: {
    readonly retry: "never";
    readonly text: "a user with this name already exists";
  };
  readonly roleNotFound: { readonly retry: "never"; readonly text: "there is no such role" };
  readonly roleExists: {
    readonly retry: "never";
    readonly text: "a role with this name already exists";
  };
};
declare const ERROR_REASONS: readonly [
  "storeQuota",
  "invalidCounter",
  "tooManyLeases",
  "leaseFull",
  "leaseDenied",
  "invalidTarget",
  "invalidCall",
  "handlerFailed",
  "stateFull",
];
declare const ERROR_REPLY: Message<
  "ErrorReply",
  { requestId: Field<number> } & {
    code: Field<
      | "behind"
      | "changeInProgress"
      | "compacted"
      | "conditionFailed"
      | "conflict"
      | "duplicateKey"
      | "faultsNotAllowed"
      | "futureRevision"
      | "invalid"
      | "keyNotFound"
      | "leadershipLost"
      | "leaseExists"
      | "leaseNotFound"
      | "leaseTtlTooLarge"
      | "noLeader"
      | "notLeader"
      | "notMember"
      | "notReady"
      | "notUpgraded"
      | "overloaded"
      | "permissionDenied"
      | "proposalDropped"
      | "quorumAtRisk"
      | "roleExists"
      | "roleNotFound"
      | "sessionExpired"
      | "stopping"
      | "storageFull"
      | "tooLarge"
      | "tooManyOperations"
      | "tooStale"
      | "transferFailed"
      | "transferring"
      | "unauthenticated"
      | "userExists"
      | "userNotFound"
    >;
    outcome: Field<Outcome>;
    message: Field<string>;
    leaderId: Field<string | null>;
    leaderAddress: Field<string | null>;
    compactRevision: Optional<number | null>;
    reason: Optional<
      | "handlerFailed"
      | "invalidCall"
      | "invalidCounter"
      | "invalidTarget"
      | "leaseDenied"
      | "leaseFull"
      | "stateFull"
      | "storeQuota"
      | "tooManyLeases"
      | null
    >;
    user: Optional<string>;
  }
>;
type ErrorReason = (typeof ERROR_REASONS)[number];
interface ErrorReply extends Of<typeof ERROR_REPLY> {}
declare const EVENT: Structure<{
  sequence: Field<number>;
  kind: Field<NodeEventKind>;
  severity: Field<EventSeverity>;
  term: Field<number>;
  wallMs: Field<number>;
  monotonicMs: Field<number>;
  text: Field<string>;
  details: Field<Readonly<Record<string, string | number | boolean | null>>>;
}>;
type EventSeverity = "info" | "good" | "warning" | "bad";
interface Field<T> {
  readonly label: string;
  readonly layouts?: readonly Layout[];
  readonly absent?: unknown;
  encode(this: void, value: T): unknown;
  decode(this: void, value: unknown, name: string, earlierFields?: ValuesByKey): T;
}
type Fields = readonly unknown[];
declare const FIELDS_BY_FAULT_KIND: {
  link: {
    peer: Field<string>;
    direction: Field<"from" | "to">;
    dropRate: Field<number>;
    delayMs: Field<number>;
    jitterMs: Field<number>;
  };
  disk: { trouble: Field<"failing" | "full" | "slow">; delayMs: Field<number> };
  gate: {
    action: Field<"crash" | "drop" | "hold">;
    direction: Field<"from" | "to">;
    message: Field<
      | "AppendEntries"
      | "AppendEntriesReply"
      | "ChangeMembers"
      | "InstallSnapshot"
      | "InstallSnapshotReply"
      | "PreVote"
      | "PreVoteReply"
      | "Put"
      | "PutReply"
      | "ReadIndex"
      | "ReadIndexReply"
      | "RequestVote"
      | "RequestVoteReply"
      | "TimeoutNow"
    >;
    peer: Field<string | null>;
    index: Field<number | null>;
    commit: Field<number | null>;
    term: Field<number | null>;
  };
};
interface FinishUpgradeOptions extends RequestOptions {
  readonly dryRun?: boolean;
}
interface FinishUpgradeResult {
  readonly previousFormat: number;
  readonly format: number;
}
type Flat<T> = { [K in keyof T]: T[K] } & {};
interface Founder extends ObjectOf<typeof FOUNDER_FIELDS> {}
declare const FOUNDER_FIELDS: { id: Field<string>; incarnation: Field<string> };
interface Gate extends ObjectOf<typeof FIELDS_BY_FAULT_KIND.gate, { readonly kind: "gate" }> {}
interface GetOptions extends RequestOptions {
  readonly consistency?: ReadConsistency;
  readonly maxStalenessMs?: number;
  readonly endpoint?: string;
}
interface GetResult {
  readonly found: KeyValue | null;
  readonly revision: number;
  readonly appliedIndex: LogIndex;
  readonly ageMs: number;
}
interface GrantLeaseOptions extends RequestOptions {
  readonly keepAlive?: boolean;
  readonly leaseId?: LeaseId;
}
interface HandlerCaller {
  readonly user: string | null;
}
interface HandlerContext {
  readonly index: number;
  readonly timeMs: number;
}
interface HandlerPutOptions {
  readonly ttlMs?: number | undefined;
  readonly keepTtl?: boolean | undefined;
}
interface HandlerRange<Prefix extends string | Uint8Array = string> {
  readonly prefix: Prefix;
  readonly from?: string | Uint8Array | undefined;
  readonly to?: string | Uint8Array | undefined;
  readonly order?: "ascend" | "descend" | undefined;
}
declare const HEADER: Structure<{
  clusterId: Field<string>;
  origin: Field<string | null>;
  replaces: Field<readonly string[]>;
  node: Field<string>;
  index: Field<number>;
  term: Field<number>;
  revision: Field<number>;
  timeMs: Field<number>;
  stateHash: Field<string>;
  keys: Field<number>;
  leases: Field<number>;
  users: Field<number>;
  hasApplication: Field<boolean>;
  contentVersion: Field<number>;
  isStale: Field<boolean>;
  requiresTls: Optional<true>;
  accessKnownUntilMs: Optional<number>;
}>;
type HeldWork<Result> = (holding: Holding) => Result | PromiseLike<Result>;
declare const HELLO_REFUSED: Message<
  "HelloRefused",
  {
    code: Field<
      | "certificate"
      | "helloExpected"
      | "notMember"
      | "otherHistory"
      | "protocolVersion"
      | "retired"
      | "tooManyConnections"
      | "wrongCluster"
      | "wrongIncarnation"
      | "wrongNode"
    >;
    message: Field<string>;
    remedy: Field<string>;
    replaces: Optional<readonly string[]>;
    isCopy: Optional<true>;
    needsTls: Optional<true>;
  }
>;
interface HelloRefused extends Of<typeof HELLO_REFUSED> {}
interface HistoryChange extends StoredRecord {
  readonly type: "put" | "delete";
  readonly reason?: "expired";
  readonly revision: number;
  readonly time: Date | null;
  readonly user: string | null;
}
interface HistoryOptions extends RequestOptions {
  readonly fromRevision?: number;
  readonly toRevision?: number;
  readonly limit?: number;
  readonly order?: "newest" | "oldest";
}
interface HistoryStream extends AsyncIterableIterator<HistoryChange>, AsyncDisposable {
  readonly revision: number;
  readonly compactRevision: number;
  next(): Promise<IteratorResult<HistoryChange, undefined>>;
  return(): Promise<IteratorResult<HistoryChange, undefined>>;
}
type Holding = Pick<Lock, "key" | "token" | "signal">;
declare class HostResolver {
  #private;
  constructor(lookup: Lookup, clock: Clock);
  resolve(host: string, done: (resolution: Resolution) => void, timeoutMs?: number): () => void;
  prefer(host: string, address: string): void;
}
interface Identity {
  readonly kind: "node" | "user" | "admin";
  readonly clusterId: string;
  readonly name: string;
  readonly serial: string;
  readonly validFromMs?: number;
  readonly expiresAtMs: number;
}
declare function increment(
  key: ByteSource,
  options?: OrDefault<IncrementChoices>,
): Step<IncrementAnswer>;
interface IncrementAnswer {
  readonly kind: "increment";
  readonly value: number;
  readonly created: boolean;
}
interface IncrementChoices {
  readonly by?: number;
  readonly lease?: LeaseReference | null;
  readonly ttlMs?: number;
}
interface IncrementOperation extends PutOperation {
  readonly increment: number;
}
interface IncrementOptions extends IncrementChoices, RequestOptions {}
interface InvalidEntry {
  readonly key: string;
  readonly error: InvalidValueError;
  readonly record: StoredRecord;
  readonly lastValid?: MirrorEntry<unknown>;
}
export declare class InvalidValueError extends RequestError {
  readonly key: Uint8Array;
  readonly modRevision: number;
  constructor({ key, modRevision }: Pick<StoredRecord, "key" | "modRevision">, cause: unknown);
}
interface InvalidValueOptions {
  readonly onInvalid?: (error: InvalidValueError) => void;
}
export declare function json(value: unknown): string;
interface JsonChange<Value> {
  readonly revision: number;
  readonly events: readonly JsonEvent<Value>[];
}
type JsonEvent<Value> = { readonly key: string; readonly prevKv: JsonRecord<Value> | null } & (
  | { readonly type: "put"; readonly kv: JsonRecord<Value> }
  | { readonly type: "delete"; readonly kv: null; readonly reason?: "expired" }
);
interface JsonGetResult<Value> {
  readonly found: JsonRecord<Value> | null;
  readonly revision: number;
}
interface JsonListOptions extends Omit<ListOptions, "keysOnly">, InvalidValueOptions {}
interface JsonListResult<Value> extends Omit<ListResult, "kvs"> {
  readonly kvs: readonly JsonRecord<Value>[];
}
type JsonPutOptions = Omit<PutOptions, "ignoreValue">;
interface JsonRecord<Value> {
  readonly key: string;
  readonly value: Value;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: LeaseId | null;
  readonly expiresAtMs?: number;
}
interface JsonUpdateOptions
  extends TransactOptions, Pick<PutOptions, "lease" | "ttlMs" | "keepTtl"> {}
declare class JsonValues<Value, Input = Value> {
  #private;
  get(key: ByteSource, options?: OrDefault<GetOptions>): Promise<JsonGetResult<Value>>;
  list(keys: Keys, options?: OrDefault<JsonListOptions>): Promise<JsonListResult<Value>>;
  put(key: ByteSource, value: Input, options?: OrDefault<JsonPutOptions>): Promise<PutResult>;
  update(
    key: ByteSource,
    change: (current: Value | undefined) => Input | Promise<Input>,
    options?: OrDefault<JsonUpdateOptions>,
  ): Promise<Value>;
  watch(keys: Keys, options?: OrDefault<JsonWatchOptions>): Watch<JsonChange<Value>>;
}
interface JsonWatchOptions extends WatchOptions, InvalidValueOptions {}
interface KeyEvent {
  readonly type: "put" | "delete";
  readonly reason?: "expired";
  readonly kv: StoredRecord;
  readonly prevKv: StoredRecord | null;
}
interface KeyPermission extends Of<typeof PERMISSION> {}
interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
interface KeyReader {
  readonly get: {
    (key: string | Uint8Array): Buffer | undefined;
    <Value>(
      key: string | Uint8Array,
      schema: Validator<Value, unknown>,
    ): Readonly<Value> | undefined;
  };
  readonly range: {
    (keys: HandlerRange): IteratorObject<[string, Buffer], undefined>;
    (keys: HandlerRange<Uint8Array>): IteratorObject<[Buffer, Buffer], undefined>;
    <Value>(
      keys: HandlerRange,
      schema: Validator<Value, unknown>,
    ): IteratorObject<[string, Readonly<Value>], undefined>;
    <Value>(
      keys: HandlerRange<Uint8Array>,
      schema: Validator<Value, unknown>,
    ): IteratorObject<[Buffer, Readonly<Value>], undefined>;
  };
  readonly expiresInMs: (key: string | Uint8Array) => number | null;
}
interface KeyRecord extends KeyValue {
  readonly key: Uint8Array;
  readonly lease: LeaseId | null;
}
type Keys =
  | ByteSource
  | { readonly prefix: ByteSource }
  | { readonly from: ByteSource; readonly to?: ByteSource }
  | { readonly from?: ByteSource; readonly to: ByteSource };
declare class KeySpace {
  #private;
  namespace(prefix: ByteSource): KeySpace;
  json<Value = unknown, Input = Value>(
    validator?: Validator<Value, Input>,
  ): JsonValues<Value, Input>;
  get(key: ByteSource, options?: OrDefault<GetOptions>): Promise<ValueResult>;
  list(keys: Keys, options?: OrDefault<ListOptions>): Promise<ListResult>;
  range(keys: Keys, options?: OrDefault<RangeOptions>): RecordStream;
  history(keys: Keys, options?: OrDefault<HistoryOptions>): HistoryStream;
  revisionAt(time: Date, options?: OrDefault<RequestOptions>): Promise<number>;
  expiresInMs(key: ByteSource, options?: OrDefault<RequestOptions>): Promise<number | null>;
  put(key: ByteSource, value: ByteSource, options?: OrDefault<PutOptions>): Promise<PutResult>;
  increment(key: ByteSource, options?: OrDefault<IncrementOptions>): Promise<number>;
  putIfAbsent(
    key: ByteSource,
    value: ByteSource,
    options?: OrDefault<ConditionalPutOptions>,
  ): Promise<ConditionalPutResult>;
  putIfUnchanged(
    key: ByteSource,
    value: ByteSource,
    since: UnchangedSince,
    options?: OrDefault<ConditionalPutOptions>,
  ): Promise<ConditionalPutResult>;
  delete(key: ByteSource, options?: OrDefault<DeleteOptions>): Promise<DeleteResult>;
  deleteRange(keys: Keys, options?: OrDefault<DeleteRangeOptions>): Promise<DeleteRangeResult>;
  txn<const Success extends Steps, const Failure extends Steps>(
    transaction: Branches<Success, Failure>,
    options?: OrDefault<RequestOptions>,
  ): Promise<TransactionResult<Success, Failure>>;
  transact<Result>(
    run: (tx: Tx) => Result | Promise<Result>,
    options?: OrDefault<TransactOptions>,
  ): Promise<Result>;
  revert(keys: Keys, options: RevertOptions): Promise<RevertResult>;
  grantLease(ttlMs: number, options?: OrDefault<GrantLeaseOptions>): Promise<Lease>;
  revokeLease(lease: LeaseReference, options?: OrDefault<RevokeLeaseOptions>): Promise<void>;
  keepLeaseAlive(
    lease: LeaseReference,
    options?: OrDefault<RequestOptions>,
  ): Promise<number | null>;
  timeToLive(lease: LeaseReference, options?: OrDefault<TimeToLiveOptions>): Promise<TimeToLive>;
  watch(keys: Keys, options?: OrDefault<WatchOptions>): Watch;
  mirror(
    keys: Keys,
    options?: OrDefault<MirrorOptions> & { readonly json?: never },
  ): Promise<Mirror>;
  mirror<Value = unknown>(
    keys: Keys,
    options: OrDefault<MirrorOptions<Value>>,
  ): Promise<Mirror<Value>>;
  register(
    service: string,
    value: ByteSource,
    options?: OrDefault<RegisterOptions>,
  ): Promise<Registration>;
  discover(
    service: string,
    options?: OrDefault<MirrorOptions> & { readonly json?: never },
  ): Promise<Discovery>;
  discover<Value = unknown>(
    service: string,
    options: OrDefault<MirrorOptions<Value>>,
  ): Promise<Discovery<Value>>;
  lock(name: ByteSource, options?: OrDefault<LockOptions>): Promise<Lock>;
  tryLock(name: ByteSource, options?: OrDefault<LockOptions>): Promise<Lock | null>;
  withLock<Result>(
    name: ByteSource,
    work: HeldWork<Result>,
    options?: OrDefault<LockOptions>,
  ): Promise<Result>;
  semaphore(name: ByteSource, limit: number): Semaphore;
  campaign(
    name: ByteSource,
    value: ByteSource,
    options?: OrDefault<LockOptions>,
  ): Promise<Leadership>;
  lead(
    name: ByteSource,
    value: ByteSource,
    work: LeaderWork,
    options?: OrDefault<LeadOptions>,
  ): Promise<void>;
  leader(name: ByteSource, options?: OrDefault<RequestOptions>): Promise<StoredRecord | null>;
  observe(
    name: ByteSource,
    options?: OrDefault<Pick<WatchOptions, "signal" | "onDisconnect">>,
  ): AsyncIterableIterator<StoredRecord> & AsyncDisposable;
}
interface KeyValue {
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}
interface Layout {
  readonly name: string;
  readonly form: "array" | "map";
  readonly schema: Schema;
}
interface Leadership extends AsyncDisposable {
  readonly key: Uint8Array;
  readonly token: number;
  readonly signal: AbortSignal;
  proclaim(value: ByteSource, options?: OrDefault<RequestOptions>): Promise<void>;
  resign(options?: OrDefault<RequestOptions>): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
type LeaderWork = (leading: Leading) => unknown;
type Leading = Pick<Leadership, "key" | "token" | "signal" | "proclaim">;
interface LeadOptions {
  readonly ttlMs?: number;
  readonly signal?: AbortSignal;
  readonly onError?: (error: Error) => void;
}
interface Lease extends AsyncDisposable {
  readonly id: LeaseId;
  readonly ttlMs: number;
  readonly signal: AbortSignal;
  revoke(options?: OrDefault<RequestOptions>): Promise<void>;
  timeToLive(options?: OrDefault<TimeToLiveOptions>): Promise<TimeToLive>;
  [Symbol.asyncDispose](): Promise<void>;
}
type LeaseId = string;
type LeaseReference = LeaseId | { readonly id: LeaseId };
declare const LINK_FAULT_FIELDS: {
  peer: Field<string>;
  direction: Field<"from" | "to">;
  dropRate: Field<number>;
  delayMs: Field<number>;
};
interface LinkFault extends ObjectOf<typeof LINK_FAULT_FIELDS> {}
declare function list(keys: Keys, options?: OrDefault<SelectOptions>): Step<ListAnswer>;
interface ListAnswer {
  readonly kind: "range";
  readonly kvs: readonly StoredRecord[];
  readonly count: number;
  readonly more: boolean;
}
interface ListOptions extends SelectOptions, ReadOptions {}
interface ListResult {
  readonly revision: number;
  readonly kvs: readonly StoredRecord[];
  readonly count: number;
  readonly more: boolean;
  readonly ageMs: number;
}
interface Lock extends AsyncDisposable {
  readonly key: Uint8Array;
  readonly token: number;
  readonly signal: AbortSignal;
  release(options?: OrDefault<RequestOptions>): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
interface LockOptions {
  readonly ttlMs?: number;
  readonly graceMs?: number;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}
type LogIndex = number;
type Lookup = (host: string) => Promise<readonly string[]>;
declare const Measure: RequestDefinition<
  "anyNode",
  "monitor",
  Message<"Measure", { requestId: Field<number> } & { durationMs: Field<number> }>,
  Message<
    "MeasureReply",
    { requestId: Field<number> } & {
      wallMs: Field<number>;
      loopDelayMaxMs: Field<number | null>;
      syncP50Ms: Field<number | null>;
      syncMaxMs: Field<number | null>;
    }
  >
>;
interface Measurement extends Omit<MeasureReply, "type" | "requestId"> {}
type MeasureReply = ReplyOf<typeof Measure>;
declare const MEMBER: Structure<{
  id: Field<string>;
  address: Field<string>;
  voter: Field<boolean>;
  role: Field<"learner" | "leaving" | "staging" | "voter">;
  incoming: Optional<true>;
  etcdUrl: Optional<string>;
  provisional: Optional<true>;
}>;
interface MemberAddress extends ObjectOf<typeof ADDRESS_FIELDS> {}
type MembersChange =
  | {
      readonly kind: "add";
      readonly id: NodeId;
      readonly address: string;
      readonly asLearner: boolean;
    }
  | { readonly kind: "promote"; readonly id: NodeId }
  | { readonly kind: "remove"; readonly id: NodeId }
  | {
      readonly kind: "replace";
      readonly id: NodeId;
      readonly withId: NodeId;
      readonly address: string;
    }
  | { readonly kind: "updateAddress"; readonly id: NodeId; readonly address: string };
interface MemberStatus extends Of<typeof MEMBER> {}
interface Message<Type, S> extends Codec<ObjectOf<S, { readonly type: Type }>> {}
interface Mirror<Value = StoredRecord> extends AsyncDisposable {
  readonly revision: number;
  readonly state: MirrorState;
  readonly ageMs: number;
  readonly error: Error | null;
  readonly size: number;
  get(key: ByteSource): Value | undefined;
  has(key: ByteSource): boolean;
  entries(): readonly MirrorEntry<Value>[];
  invalidEntries(): readonly InvalidEntry[];
  changes(options?: { readonly signal?: AbortSignal }): MirrorChangeStream<Value>;
  waitFor(
    revision: number,
    options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ): Promise<void>;
  close(): Promise<void>;
}
interface MirrorChange<Value> {
  readonly revision: number;
  readonly events: readonly MirrorEvent<Value>[];
  readonly historyChanged: boolean;
}
interface MirrorChangeStream<Value>
  extends AsyncIterableIterator<MirrorChange<Value>>, AsyncDisposable {
  next(): Promise<IteratorResult<MirrorChange<Value>, undefined>>;
  return(): Promise<IteratorResult<MirrorChange<Value>, undefined>>;
}
interface MirrorEntry<Value> {
  readonly key: string;
  readonly value: Value;
  readonly record: StoredRecord;
}
type MirrorEvent<Value> = { readonly previous: Value | undefined } & (
  | ({ readonly type: "put" } & MirrorEntry<Value>)
  | ({ readonly type: "invalid" } & InvalidEntry)
  | { readonly type: "delete"; readonly key: string; readonly reason?: "expired" }
);
interface MirrorOptions<Value = unknown> {
  readonly json?: true | Validator<Value, unknown>;
  readonly consistency?: "linearizable" | "stale";
  readonly maxStalenessMs?: number;
  readonly onInvalid?: (entry: InvalidEntry) => void;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly onStateChange?: (state: MirrorState, error: Error | null) => void;
}
type MirrorState = "current" | "disconnected" | "closed";
interface MoveLeaderResult {
  readonly leaderId: NodeId;
  readonly term: Term;
}
interface NetworkStack {
  connect(address: Address, tls: ConnectionOptions | undefined, secure?: SecureDial): ByteStream;
  createServer(options: ServerOptions, events: ServerEvents): StreamServer;
  nowMs(): number;
  busyMs?(): number;
  after(delayMs: number, fn: () => void): StackTimer;
  soon(fn: () => void): StackTimer;
  readonly resolver?: HostResolver;
  readonly wakesSlowly?: boolean;
  onViolation?(error: Error): void;
}
declare const NODE_EVENT_KINDS: readonly [
  "started",
  "stopping",
  "roleChanged",
  "termChanged",
  "leaderChanged",
  "voteGranted",
  "voteRefused",
  "electionStarted",
  "electionWon",
  "steppedDown",
  "entriesTruncated",
  "committed",
  "peerConnected",
  "peerDisconnected",
  "peerRefused",
  "persistSlow",
  "transferStarted",
  "transferEnded",
  "snapshotTaken",
  "snapshotSending",
  "snapshotInstalled",
  "snapshotDamaged",
  "membersChanged",
  "promoted",
  "retired",
  "accessChanged",
  "accessDenied",
  "adminRequest",
  "login",
  "loginFailed",
  "storeNearlyFull",
  "storeFull",
  "storeHasSpace",
  "writesBlocked",
  "writesResumed",
  "filesLost",
  "snapshotLost",
  "snapshotRepaired",
  "stateDiverged",
  "stateMatches",
  "snapshotRejected",
  "entryUnreadable",
  "diskFaultInjected",
  "diskFaultCleared",
  "networkFaultInjected",
  "networkFaultCleared",
  "crashInjected",
];
interface NodeEvent extends Of<typeof EVENT> {}
type NodeEventKind = (typeof NODE_EVENT_KINDS)[number];
type NodeId = string;
declare class NodeInspector {
  #private;
  log(count: number, lastIndex?: LogIndex | null): Promise<readonly DescribedEntry[]>;
  trace(after?: Pick<TracePage, "bootId" | "position"> | null): Promise<TracePage>;
  measure(durationMs: number): Promise<Measurement>;
  expireTimer(): Promise<void>;
  aim(fault: AimedFault | null, ttlMs: number): Promise<void>;
}
interface NodeStatus extends Of<typeof STATUS> {}
type ObjectOf<S, Head = unknown> = Flat<
  Head & { readonly [K in keyof S as S[K] extends { isOptional: true } ? never : K]: Of<S[K]> } & {
    readonly [K in keyof S as S[K] extends { isOptional: true } ? K : never]?: Of<S[K]>;
  }
>;
type Of<D> =
  D extends Codec<infer M>
    ? M
    : D extends Optional<infer T>
      ? T
      : D extends Field<infer T>
        ? T
        : never;
declare namespace op_d_exports {
  export { deleteRange, increment, list, put, txn };
}
type Operation =
  | PutOperation
  | IncrementOperation
  | DeleteOperation
  | (RangeSelection & { readonly kind: "range" })
  | (Transaction & { readonly kind: "txn" });
type OperationAnswer =
  | { readonly kind: "put"; readonly prevKv: KeyRecord | null }
  | {
      readonly kind: "deleteRange";
      readonly deleted: number;
      readonly prevKvs: readonly KeyRecord[];
    }
  | {
      readonly kind: "range";
      readonly kvs: readonly KeyRecord[];
      readonly count: number;
      readonly more: boolean;
    }
  | (TransactionAnswer & { readonly kind: "txn" });
interface Optional<T> extends Field<T | undefined> {
  readonly isOptional: true;
}
type OrDefault<Options> = {
  [Name in keyof Options]: undefined extends Options[Name]
    ? Options[Name] | null | undefined
    : Options[Name];
};
type Outcome = "notApplied" | "unknown";
export declare function parseCredentials(
  contents: string | Uint8Array,
  source?: string,
): Credentials;
declare const PEER: Structure<{
  id: Field<string>;
  connected: Field<boolean>;
  matchIndex: Field<number | null>;
  nextIndex: Field<number | null>;
  replication: Field<"probe" | "replicate" | "snapshot" | null>;
  inFlightEntries: Field<number | null>;
  lastContactMs: Field<number | null>;
  roundTripMs: Field<number | null>;
  snapshotOffset: Field<number | null>;
  snapshotBytes: Field<number | null>;
  catchUpRounds: Field<number | null>;
  refusal: Field<string | null>;
  lagging: Optional<boolean>;
  receivedPerSecond: Optional<number | null>;
  refusalCode: Optional<string>;
}>;
interface PeerStatus extends Of<typeof PEER> {}
type PemSource = string | Uint8Array;
type Permission =
  | "open"
  | "user"
  | "keys"
  | "status"
  | "monitor"
  | "operate"
  | "faults"
  | "application"
  | "backup"
  | "root"
  | "node"
  | "member";
declare const PERMISSION: Structure<{
  key: Field<Uint8Array<ArrayBufferLike>>;
  rangeEnd: Field<Uint8Array<ArrayBufferLike>>;
  type: Field<PermissionType>;
}>;
type PermissionType = "read" | "write" | "readwrite";
type Permit = Lock;
declare const PLAINTEXT_CLIENT: Structure<{ name: Field<string>; address: Field<string> }>;
interface PlaintextClient extends Of<typeof PLAINTEXT_CLIENT> {}
declare function put(
  key: ByteSource,
  value: ByteSource,
  options?: OrDefault<PutChoices>,
): Step<PutAnswer>;
interface PutAnswer {
  readonly kind: "put";
  readonly prevKv: StoredRecord | null;
}
interface PutChoices {
  readonly lease?: LeaseReference | null;
  readonly ttlMs?: number | null;
  readonly keepTtl?: boolean;
  readonly ignoreLease?: boolean;
  readonly ignoreValue?: boolean;
  readonly prevKv?: boolean;
}
interface PutOperation {
  readonly kind: "put";
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: LeaseId | null;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
  readonly prevKv: boolean;
}
interface PutOptions extends WriteOptions, PutChoices {}
interface PutResult extends WritePosition {
  readonly created: boolean;
  readonly prevKv?: StoredRecord | null;
}
type QueryAnswer<Result> = Result extends undefined ? null : Result;
interface QueryHandlerContext extends KeyReader, HandlerCaller {
  readonly timeMs: number;
}
interface QueryOptions extends GetOptions {
  readonly waitMs?: number | undefined;
}
export declare class QuorateClient extends KeySpace {
  #private;
  constructor(options?: OrDefault<QuorateClientOptions>, platform?: ClientPlatform);
  get endpoints(): readonly string[];
  application<
    Definition extends ApplicationTypes = ApplicationTypes,
  >(): ApplicationClient<Definition>;
  get auth(): Auth;
  apply(command: ByteSource, options?: OrDefault<RequestOptions>): Promise<Uint8Array>;
  query(query: ByteSource, options?: OrDefault<QueryOptions>): Promise<Uint8Array | null>;
  compact(revision: number, options?: OrDefault<RequestOptions>): Promise<CompactResult>;
  saveBackup(target: BackupTarget, options?: SaveBackupOptions): Promise<BackupSummary>;
  leases(options?: OrDefault<RequestOptions>): Promise<readonly LeaseId[]>;
  status(endpoint: string, options?: OrDefault<StatusOptions>): Promise<NodeStatus>;
  moveLeader(
    target?: NodeId | null,
    options?: OrDefault<RequestOptions>,
  ): Promise<MoveLeaderResult>;
  finishUpgrade(options?: OrDefault<FinishUpgradeOptions>): Promise<FinishUpgradeResult>;
  changeMembers(
    change: MembersChange,
    options?: OrDefault<ChangeMembersOptions>,
  ): Promise<ChangeMembersResult>;
  setFaults(
    endpoint: string,
    rules: readonly LinkFault[],
    ttlMs: number,
    options?: OrDefault<RequestOptions>,
  ): Promise<number>;
  inspect(endpoint: string, options?: OrDefault<RequestOptions>): NodeInspector;
  members(
    endpoint: string,
    options?: OrDefault<RequestOptions>,
  ): Promise<{ readonly configurationIndex: LogIndex; readonly members: readonly MemberStatus[] }>;
  subscribe(
    endpoint: string,
    handlers: SubscriptionHandlers,
    options?: OrDefault<SubscribeOptions>,
  ): Subscription;
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
interface QuorateClientOptions extends SecurityOptions {
  readonly endpoints?: readonly string[];
  readonly endpointsOnly?: boolean;
  readonly clusterId?: string;
  readonly timeoutMs?: number;
  readonly clientName?: string;
  readonly sessions?: boolean;
}
declare abstract class QuorateError extends Error {
  abstract readonly code: string;
}
interface RangeOptions extends RecordFilter, ReadOptions {
  readonly revision?: number;
}
interface RangeSelection extends KeyRange {
  readonly revision: number;
  readonly limit: number;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}
type ReadConsistency = "linearizable" | "stale";
export declare function readCredentials(path: string): Credentials;
interface ReadOptions extends RequestOptions {
  readonly consistency?: ReadConsistency;
  readonly maxStalenessMs?: number;
  readonly endpoint?: string;
}
declare const ReadTrace: RequestDefinition<
  "anyNode",
  "root",
  Message<
    "ReadTrace",
    { requestId: Field<number> } & { bootId: Field<string | null>; position: Field<number> }
  >,
  Message<
    "ReadTraceReply",
    { requestId: Field<number> } & {
      bootId: Field<string>;
      position: Field<number>;
      isFresh: Field<boolean>;
      hasMore: Field<boolean>;
      line: Field<Uint8Array<ArrayBufferLike>>;
    }
  >
>;
type ReadTraceReply = ReplyOf<typeof ReadTrace>;
interface RecordFilter {
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  readonly limit?: number;
  readonly keysOnly?: boolean;
}
interface RecordStream extends AsyncIterableIterator<StoredRecord>, AsyncDisposable {
  readonly revision: number;
  next(): Promise<IteratorResult<StoredRecord, undefined>>;
  return(): Promise<IteratorResult<StoredRecord, undefined>>;
}
export declare class RefusalError extends RequestError {
  readonly refusal: string;
  constructor(refusal: string, message?: string);
}
interface RegisterOptions {
  readonly id?: string;
  readonly ttlMs?: number;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly onStateChange?: (state: RegistrationState, error: Error | null) => void;
}
interface Registration extends AsyncDisposable {
  readonly id: string;
  readonly key: string;
  readonly state: RegistrationState;
  readonly error: Error | null;
  update(
    value: ByteSource,
    options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ): Promise<void>;
  deregister(options?: {
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal;
  }): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
type RegistrationState = "registered" | "registering" | "superseded" | "closed";
type RemoteCertificate =
  | { readonly identity: Identity; readonly chain: readonly Uint8Array[] }
  | { readonly identity: null; readonly failure: CertificateFailure; readonly detail: string };
type ReplyOf<D> = D extends { replies: infer Cs } ? Of<Cs[keyof Cs]> : never;
interface RequestDefinition<Answerer, RequiredPermission, Request, Reply> extends RequestRules<
  Answerer,
  RequiredPermission
> {
  readonly request: Request;
  readonly replies: ByType<Reply>;
}
interface RequestEndMessage extends RequestStartMessage {
  readonly durationMs: number;
  readonly error: {
    readonly code: ClientErrorCode;
    readonly outcome: Outcome;
    readonly reason?: ErrorReason;
  } | null;
}
export declare class RequestError extends QuorateError {
  readonly name = "RequestError";
  readonly code: ClientErrorCode;
  readonly outcome: Outcome;
  readonly attempts: readonly Attempt[];
  readonly compactRevision: number | null;
  readonly reason?: ErrorReason;
  constructor(
    code: ClientErrorCode,
    outcome: Outcome,
    details: {
      message: string;
      attempts?: readonly Attempt[];
      cause?: unknown;
      reason?: ErrorReason;
    },
  );
}
type RequestErrorCode = keyof typeof ERROR_DEFINITIONS;
type RequestOf<D> = D extends { request: infer C } ? Of<C> : never;
interface RequestOptions {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}
interface RequestRetryMessage extends RequestStartMessage {
  readonly endpoint: string;
  readonly code: ClientErrorCode | ConnectionErrorKind;
}
interface RequestRules<Answerer = AnsweredBy, RequiredPermission = Permission> {
  readonly answeredBy: Answerer;
  readonly permission: RequiredPermission;
  readonly effect: "read" | "write";
  readonly reply?: "stream" | "large";
  readonly level?: number;
}
interface RequestStartMessage {
  readonly request: { readonly operation: string };
}
interface Reservation extends ObjectOf<typeof RESERVATION> {}
declare const RESERVATION: {
  ballot: Field<number>;
  founders: Field<readonly Founder[]>;
  restore: Optional<RestorePlan | undefined>;
};
type Resolution = readonly string[] | Error;
declare const RESTORE: Structure<{
  backupId: Field<string>;
  sizeBytes: Field<number>;
  revision: Field<number>;
  replaces: Field<readonly string[]>;
  addresses: Field<readonly MemberAddress[]>;
  unrecordedSinceMs: Optional<number>;
}>;
interface RestorePlan extends Of<typeof RESTORE> {}
type ResumePoint = NonNullable<SubscribeRequest["resume"]>;
type RevertAction = "create" | "change" | "delete" | "skip";
interface RevertOptions extends RequestOptions {
  readonly toRevision?: number;
  readonly to?: Date;
  readonly confirm?: (preview: RevertPreview) => boolean | Promise<boolean>;
  readonly onProgress?: (done: RevertSummary) => void;
}
interface RevertPreview extends RevertSummary {
  steps(action: RevertAction): Iterable<RevertStep>;
}
interface RevertResult extends RevertSummary {
  readonly revision: number;
  readonly failed: number;
  readonly failures: readonly RevertStep[];
}
interface RevertStep {
  readonly action: RevertAction;
  readonly key: Uint8Array;
  readonly reason: SkipReason | null;
  readonly lease: LeaseId | null;
}
interface RevertSummary {
  readonly toRevision: number;
  readonly previewRevision: number;
  readonly created: number;
  readonly changed: number;
  readonly deleted: number;
  readonly skipped: number;
}
interface RevokeCertificateOptions extends RequestOptions {
  readonly ownCa?: boolean;
}
interface RevokeLeaseOptions extends RequestOptions {
  readonly force?: boolean;
}
declare const ROLE: Structure<{
  name: Field<string>;
  permissions: Field<readonly KeyPermission[]>;
}>;
interface RoleInfo extends Of<typeof ROLE> {}
interface SaveBackupOptions {
  readonly consistency?: "linearizable" | "stale" | null | undefined;
  readonly endpoint?: string | null | undefined;
  readonly timeoutMs?: number | null | undefined;
  readonly signal?: AbortSignal | null | undefined;
  readonly onProgress?: ((progress: BackupProgress) => void) | null | undefined;
}
type ScheduledCall<Call> =
  Call extends CallSignature<infer Name, infer Input>
    ? undefined extends Input
      ? [name: Name, input?: Input]
      : [name: Name, input: Input]
    : never;
type Schema = Readonly<Record<string, Field<unknown>>>;
interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}
type SchemaResult<Value> =
  | { readonly value: Value; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };
interface SecureDial {
  readonly material: TlsMaterial;
  readonly address: string;
  readonly hostName: string;
  verify(certificate: RemoteCertificate | undefined): ConnectionError | null;
  onFailed(error: ConnectionError): void;
}
declare const SECURITY: Structure<{
  mode: Field<"optional" | "plaintext" | "required">;
  isAuthEnabled: Field<boolean>;
  listensBeyondLoopback: Field<boolean>;
  signer: Field<string | null>;
  trusted: Field<readonly string[]>;
  certificateExpiresAtMs: Field<number | null>;
  plaintextPeers: Field<readonly string[]>;
  plaintextClients: Field<readonly PlaintextClient[]>;
  plaintextClientCount: Field<number>;
}>;
interface SecurityOptions {
  readonly credentials?: string | Uint8Array | Credentials | false;
  readonly tls?: TlsOptions;
  readonly user?: string;
  readonly password?: string;
}
interface SecurityStatus extends Of<typeof SECURITY> {}
interface SelectOptions extends RecordFilter {
  readonly revision?: number;
  readonly order?: SortOrder;
  readonly sortBy?: SortTarget;
  readonly countOnly?: boolean;
}
interface Semaphore {
  readonly limit: number;
  acquire(options?: OrDefault<LockOptions>): Promise<Permit>;
  tryAcquire(options?: OrDefault<LockOptions>): Promise<Permit | null>;
  withPermit<Result>(work: HeldWork<Result>, options?: OrDefault<LockOptions>): Promise<Result>;
}
export declare function serializeCredentials(fields: CredentialsFields): string;
interface ServerEvents {
  onSocket(socket: ByteStream): void;
  onTlsOffered?(socket: ByteStream, start: () => void): void;
  onStream(stream: ByteStream, socket?: ByteStream): void;
  onHandshakeFailed(error: Error, socket: ByteStream): void;
  onAcceptFailed(error: Error): void;
}
interface ServerOptions {
  readonly socketsMax: number;
  readonly tls: TlsOptions$1 | undefined;
  readonly security?: TlsSetup | undefined;
}
interface ServiceInstance<Value = string> {
  readonly id: string;
  readonly value: Value;
  readonly record: StoredRecord;
}
type SkipReason = "lock" | "leased" | "leaseEnded" | "leaseRefused" | "conflict";
declare const SORT_ORDERS: readonly ["none", "ascend", "descend"];
declare const SORT_TARGETS: readonly ["key", "version", "create", "mod", "value"];
type SortOrder = (typeof SORT_ORDERS)[number];
type SortTarget = (typeof SORT_TARGETS)[number];
interface StackTimer {
  cancel(): void;
  unref(): void;
}
interface StandardSchema<Value, Input = Value> {
  readonly "~standard": {
    readonly version: 1;
    readonly validate: (value: unknown) => SchemaResult<Value> | Promise<SchemaResult<Value>>;
    readonly types?: { readonly input: Input; readonly output: Value } | undefined;
  };
}
interface StateMachineOptions {
  readonly keyPrefixes?: readonly string[] | undefined;
  readonly hashVersion?: number | undefined;
}
declare const STATUS: Structure<{
  clusterId: Field<string>;
  nodeId: Field<string>;
  incarnation: Field<string>;
  bootId: Field<string>;
  softwareVersion: Field<string>;
  format: Optional<number | null>;
  newestFormat: Optional<number | null>;
  isUpgradeHeld: Optional<boolean>;
  pid: Field<number>;
  uptimeMs: Field<number>;
  address: Field<string>;
  dataDirectory: Field<string>;
  role: Field<"candidate" | "follower" | "leader" | "preCandidate">;
  currentTerm: Field<number>;
  votedFor: Field<string | null>;
  leaderId: Field<string | null>;
  votesGranted: Field<number | null>;
  commitIndex: Field<number>;
  lastApplied: Field<number>;
  firstLogIndex: Field<number>;
  lastLogIndex: Field<number>;
  lastLogTerm: Field<number>;
  durableIndex: Field<number>;
  logTail: Field<readonly TermRun[]>;
  revision: Field<number>;
  keyCount: Field<number>;
  members: Field<readonly MemberStatus[]>;
  peers: Field<readonly PeerStatus[]>;
  electionTimerLeft: Field<number | null>;
  electionTimerMs: Optional<number | null>;
  electionTimeoutMs: Field<number>;
  heartbeatIntervalMs: Field<number>;
  clientConnections: Field<number>;
  subscribers: Field<number>;
  writesApplied: Field<number>;
  readsServed: Field<number>;
  requestsFailed: Field<number>;
  residentBytes: Field<number>;
  storageBytes: Field<number>;
  persistP50Ms: Field<number | null>;
  persistP99Ms: Field<number | null>;
  commitP50Ms: Field<number | null>;
  commitP99Ms: Field<number | null>;
  configurationIndex: Field<number>;
  snapshotIndex: Field<number>;
  snapshotBytes: Field<number>;
  storageState: Field<"full" | "ok" | "stalled">;
  storageShortage: Optional<string | null>;
  retired: Field<boolean>;
  origin: Optional<string | null>;
  replaces: Optional<readonly string[]>;
  waiting: Optional<WaitingStatus | null>;
  sessions: Field<number>;
  stateHash: Field<string>;
  differsFrom: Optional<string | null>;
  storeBytes: Optional<number>;
  storeMaxBytes: Optional<number>;
  payloadBytes: Optional<number | null>;
  storeRoomBytes: Optional<number | null>;
  diskBytes: Optional<number | null>;
  compactRevision: Optional<number>;
  oldestRevisionAtMs: Optional<number | null>;
  historyBytes: Optional<number | null>;
  historyShortenedBy: Optional<string | null>;
  leases: Optional<number>;
  expiringKeys: Optional<number>;
  watches: Optional<number>;
  lastBackupAtMs: Optional<number | null>;
  faultsAllowed: Field<boolean>;
  faults: Field<readonly LinkFault[]>;
  aimedFaults: Optional<readonly AimedFault[]>;
  applicationHash: Optional<string | null>;
  security: Optional<SecurityStatus | null>;
  snapshotFailure: Optional<string | null>;
  exclusion: Optional<string | null>;
  storageLoss: Optional<string | null>;
  messageDelayMs: Optional<number>;
  skippedHashVersion: Optional<number | null>;
  stateMachineLog: Optional<string | null>;
  stateMachineBytes: Optional<number | null>;
  stateMachineMaxBytes: Optional<number | null>;
  stateMachineActivity: Optional<{
    readonly handlerFailures: number;
    readonly timerFailures: number;
    readonly timerRefusals?: number;
    readonly timers: number | null;
    readonly postponedTimers: number | null;
    readonly overdueMs: number | null;
    readonly failure?: string;
    readonly moduleHash?: string;
    readonly missingCommands?: readonly string[];
    readonly slowCalls?: readonly {
      readonly kind: "command" | "query";
      readonly name: string;
      readonly longestMs: number;
    }[];
  }>;
  voteFloor: Optional<{ readonly index: number; readonly term: number } | null>;
}>;
interface StatusOptions extends RequestOptions {
  readonly member?: NodeId | null;
  readonly reconnect?: boolean | null;
}
declare class Step<Answer> {
  readonly operation: Operation;
  readonly read: (answer: OperationAnswer) => Answer | null;
  constructor(operation: Operation, read: (answer: OperationAnswer) => Answer | null);
}
type Steps = readonly Step<unknown>[];
interface StoredRecord extends StoredValue, KeyRecord {
  keyText(): string;
}
interface StoredValue extends KeyValue {
  readonly expiresAtMs?: number;
  text(): string;
  json(): unknown;
}
interface StreamEvents {
  connect: () => void;
  data: (chunk: Uint8Array) => void;
  drain: () => void;
  end: () => void;
  error: (error: Error) => void;
  close: () => void;
}
interface StreamServer {
  listen(address: Address): Promise<number>;
  close(): Promise<void>;
}
interface Structure<S> extends Field<ObjectOf<S>> {}
declare const Subscribe: RequestDefinition<
  "session",
  "monitor",
  Codec<{
    readonly type: "Subscribe";
    readonly requestId: number;
    readonly stateRateMaxHz: number;
    readonly eventBacklogMax: number;
    readonly resume: { bootId: string; sequence: number } | null;
  }>,
  | Message<"StreamDelta", { requestId: Field<number> } & { changed: Field<Partial<NodeStatus>> }>
  | Message<"StreamEvents", { requestId: Field<number> } & { events: Field<readonly NodeEvent[]> }>
  | Message<"StreamGap", { requestId: Field<number> } & { lost: Field<number> }>
  | Message<"StreamState", { requestId: Field<number> } & { status: Field<NodeStatus> }>
  | Message<"StreamTick", { requestId: Field<number> } & { monotonicMs: Field<number> }>
>;
interface SubscribeOptions {
  readonly resume?: ResumePoint | null;
  readonly eventBacklogMax?: number;
  readonly stateRateMaxHz?: number;
}
type SubscribeRequest = RequestOf<typeof Subscribe>;
interface Subscription {
  readonly endpoint: string;
  readonly resume: ResumePoint | null;
  cancel(): void;
}
interface SubscriptionHandlers {
  onState(status: NodeStatus): void;
  onDelta(changed: Partial<NodeStatus>): void;
  onEvents(events: readonly NodeEvent[]): void;
  onTick(monotonicMs: number): void;
  onGap(lost: number): void;
  onDisconnect(error: ConnectionError | AnswerError): void;
}
type Term = number;
declare const TERM_RUN: Structure<{ term: Field<number>; count: Field<number> }>;
interface TermRun extends Of<typeof TERM_RUN> {}
interface TimeToLive {
  readonly ttlMs: number | null;
  readonly grantedTtlMs: number;
  readonly keys: readonly Uint8Array[];
}
interface TimeToLiveOptions extends RequestOptions {
  readonly keys?: boolean;
}
type TlsFailure =
  | CertificateFailure
  | "serverIsPlaintext"
  | "tlsRequired"
  | "ownCertificateRejected";
interface TlsMaterial {
  readonly ca: string;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly crl?: string | undefined;
  readonly isExternal?: boolean | undefined;
}
interface TlsOptions {
  readonly ca: PemSource | readonly PemSource[];
  readonly cert?: PemSource;
  readonly key?: PemSource;
}
interface TlsSetup {
  readonly clusterId: string | null;
  material(): TlsMaterial;
  allowsPlaintext?(): boolean;
  chooseProtocol?(offered: readonly string[]): string | undefined;
  readonly allowsTls12?: boolean;
}
interface TracePage extends Omit<ReadTraceReply, "type" | "requestId"> {}
interface Transaction {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}
interface TransactionAnswer {
  readonly succeeded: boolean;
  readonly responses: readonly OperationAnswer[];
}
type TransactionOutcome<Success extends Steps = Steps, Failure extends Steps = Steps> =
  | { readonly succeeded: true; readonly responses: AnswersTo<Success> }
  | { readonly succeeded: false; readonly responses: AnswersTo<Failure> };
type TransactionResult<
  Success extends Steps = Steps,
  Failure extends Steps = Steps,
> = WritePosition & TransactionOutcome<Success, Failure>;
interface TransactOptions {
  readonly timeoutMs?: number;
  readonly maxAttempts?: number;
  readonly signal?: AbortSignal;
}
interface Tx {
  readonly attempt: number;
  readonly signal: AbortSignal;
  get(key: ByteSource): Promise<{ readonly found: StoredRecord | null }>;
  list(
    keys: Keys,
    options?: OrDefault<TxListOptions>,
  ): Promise<{ readonly kvs: readonly StoredRecord[] }>;
  put(key: ByteSource, value: ByteSource, options?: OrDefault<TxPutOptions>): void;
  delete(key: ByteSource): void;
}
interface TxListOptions {
  readonly limit?: number;
}
declare function txn<const Success extends Steps, const Failure extends Steps>(
  branches: Branches<Success, Failure>,
): Step<{ readonly kind: "txn" } & TransactionOutcome<Success, Failure>>;
type TxPutOptions = Pick<PutOptions, "lease" | "ttlMs" | "keepTtl" | "ignoreLease">;
interface TypedApplication {
  readonly answersQueries: true;
  readonly hashVersion: number;
  apply(command: Uint8Array, context?: HandlerContext): Uint8Array;
  query(query: Uint8Array): Uint8Array | null;
  save(): Uint8Array;
  load(state: Uint8Array): void;
  hash(): Uint8Array;
}
type UnchangedSince = number | { readonly modRevision: number } | null;
declare const USER: Structure<{
  name: Field<string>;
  roles: Field<readonly string[]>;
  hasPassword: Field<boolean>;
  certificates: Field<readonly UserCertificate[]>;
  revokedSerials: Field<readonly string[]>;
}>;
interface UserCertificate extends Of<typeof CERTIFICATE> {}
interface UserInfo extends Of<typeof USER> {}
type Validator<Value, Input = Value> =
  | StandardSchema<Value, Input>
  | ((value: unknown) => Value | Promise<Value>);
interface ValueResult extends GetResult {
  readonly found: StoredValue | null;
}
type ValuesByKey = Readonly<Record<string, unknown>>;
declare const WAITING_STATUS: Structure<{
  reason: Field<WaitingReason>;
  text: Field<string>;
  name: Field<string>;
  initialCluster: Field<readonly MemberAddress[]>;
  reservation: Field<Reservation | null>;
  needsOperator: Optional<boolean>;
  isSealed: Optional<true>;
  memoryLimitBytes: Optional<number>;
}>;
type WaitingReason = "init" | "quorum" | "admission";
interface WaitingStatus extends Of<typeof WAITING_STATUS> {}
interface Watch<Change = WatchChange> extends AsyncIterableIterator<Change>, AsyncDisposable {
  readonly opened: Promise<number>;
  readonly revision: number;
  next(): Promise<IteratorResult<Change, undefined>>;
  return(): Promise<IteratorResult<Change, undefined>>;
}
interface WatchChange {
  readonly revision: number;
  readonly events: readonly KeyEvent[];
}
interface WatchOptions {
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  readonly noPut?: boolean;
  readonly noDelete?: boolean;
  readonly progressNotify?: boolean;
  readonly onConnect?: (revision: number) => void;
  readonly onDisconnect?: (error: RequestError) => void;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}
interface WeakLink extends ObjectOf<typeof FIELDS_BY_FAULT_KIND.link, { readonly kind: "link" }> {}
declare const WRITE_POSITION_FIELDS: {
  index: Field<number>;
  term: Field<number>;
  revision: Field<number>;
};
interface WriteOptions extends RequestOptions {
  readonly ifRevision?: number | null;
}
interface WritePosition extends ObjectOf<typeof WRITE_POSITION_FIELDS> {}
