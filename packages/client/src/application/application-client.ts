import { encodeTypedCall, isCallName, readReplyStatus, readReplyValue } from "@quorate/wire";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import type { OrDefault } from "../arguments/or-default.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { errorMessage } from "../recipes/decoder.ts";
import { callFailureError, RequestError } from "../runtime/request-error.ts";
import type { QueryOptions } from "../store/query.ts";
import type { ApplicationTypes, CallSignature } from "./application-types.ts";
import { RefusalError } from "./refusal-error.ts";

/**
 * Maps the name of each command, or of each query, to its signature. `Definition` is the type of an
 * application made with `defineStateMachine`.
 */
export type CallsByName<
  Definition extends ApplicationTypes,
  Kind extends "commands" | "queries",
> = {
  [Call in NonNullable<Definition["types"]>[Kind] as Call["name"]]: Call;
};

/**
 * The parameters that follow a call's name: the input, and then the options. The input is optional
 * if its schema accepts undefined.
 */
export type CallArguments<Call, Options> =
  Call extends CallSignature<string, infer Input>
    ? undefined extends Input
      ? [input?: Input, options?: Options]
      : [input: Input, options?: Options]
    : never;

/** What a call resolves with. */
export type CallResult<Call> = Call extends CallSignature ? Call["result"] : never;

/**
 * Calls the commands and queries of an application made with `defineStateMachine`. If a handler
 * throws a `RefusalError`, the call rejects with it. Any other failure has the code `invalid`, and
 * the `reason` `invalidCall`, `handlerFailed` or `stateFull`.
 */
export interface ApplicationClient<Definition extends ApplicationTypes = ApplicationTypes> {
  /** Runs a command exactly once, even across failovers, and resolves with its result. */
  apply<Name extends keyof CallsByName<Definition, "commands">>(
    name: Name,
    ...rest: CallArguments<CallsByName<Definition, "commands">[Name], OrDefault<RequestOptions>>
  ): Promise<CallResult<CallsByName<Definition, "commands">[Name]>>;
  /**
   * Runs a query, which writes no log entry. A query's handler returns null or undefined to say
   * that it has no answer yet. The call then waits up to `options.waitMs` for an answer, and
   * resolves with null if none comes.
   */
  query<Name extends keyof CallsByName<Definition, "queries">>(
    name: Name,
    ...rest: CallArguments<CallsByName<Definition, "queries">[Name], OrDefault<QueryOptions>>
  ): Promise<CallResult<CallsByName<Definition, "queries">[Name]>>;
}

/** The underlying client, which sends commands and queries as raw bytes. */
interface ByteClient {
  apply(command: Uint8Array, options?: RequestOptions): Promise<Uint8Array>;
  query(query: Uint8Array, options?: QueryOptions): Promise<Uint8Array | null>;
}

export function createApplicationClient<Definition extends ApplicationTypes>(
  client: ByteClient,
): ApplicationClient<Definition> {
  const untypedClient: unknown = {
    async apply(name: string, input: unknown, options?: RequestOptions) {
      return decodeReply(await client.apply(encodeCall(name, input), options), "unknown");
    },
    async query(name: string, input: unknown, options?: QueryOptions) {
      const reply = await client.query(encodeCall(name, input), options);
      return reply === null ? null : decodeReply(reply, "notApplied");
    },
  };
  return untypedClient as ApplicationClient<Definition>;
}

function encodeCall(name: string, input: unknown): Uint8Array {
  if (!isCallName(name)) throw invalidArgument("name", name, "the name of a command or a query");
  try {
    return encodeTypedCall(name, input);
  } catch (cause) {
    const message = `the argument of ${name} is not valid: ${errorMessage(cause)}`;
    throw new RequestError("invalid", "notApplied", { message, cause, reason: "invalidCall" });
  }
}

/**
 * Returns the result in `reply`, or throws the error that the reply reports. If the cluster's
 * application was not made with `defineStateMachine`, the reply cannot be decoded. The thrown error
 * then has `outcomeIfUndecodable` as its outcome, which says whether the call may have taken effect.
 */
function decodeReply(reply: Uint8Array, outcomeIfUndecodable: RequestError["outcome"]): unknown {
  const status = readReplyStatus(reply);
  if (status === null) {
    const message = "the cluster's application was not made with defineStateMachine";
    throw new RequestError("invalid", outcomeIfUndecodable, { message });
  }
  const failure = callFailureError(reply);
  if (failure !== null) throw failure;
  const value = readReplyValue(reply);
  if (status === "ok") return value;
  throw new RefusalError(...(value as [string, string]));
}
