import type { ClientRequest, LogEntry, Permission, Principal } from "@quorate/wire";
import { CLIENT_REQUESTS } from "@quorate/wire";
import { parseAddress } from "@quorate/wire/net";
import { decodeCommand } from "../../kv/commands/command-codec.ts";
import type { Clock } from "../../ports/clock.ts";
import type { EventDraft } from "../../reports/event-text.ts";
import { EventCoalescer } from "../../reports/event-coalescer.ts";
import type { Telemetry } from "../../reports/telemetry.ts";
import type { Refusal } from "../refusal.ts";
import type { Caller } from "../request-context.ts";
import { accessChangeText, principalText } from "./audit-text.ts";
import { traitsOf } from "../request-traits.ts";

const ADMINISTRATIVE_PERMISSIONS: ReadonlySet<Permission> = new Set([
  "operate",
  "faults",
  "root",
  "node",
]);

/**
 * Writes audit events (docs/reference/protocol.md, "Audit events"). Repeated events are
 * rate-limited by merging them into one event with a count. Each kind of event is limited
 * separately, so a flood of one kind cannot hide events of another kind. Events that report changes
 * are never rate-limited.
 */
export class Audit {
  readonly #telemetry: Telemetry;
  readonly #coalescers: Readonly<
    Record<"login" | "loginFailed" | "accessDenied" | "adminRequest", EventCoalescer>
  >;

  constructor(clock: Clock, telemetry: Telemetry) {
    const createCoalescer = (
      kind: EventDraft["kind"],
      isWarning: boolean,
      text: string,
    ): EventCoalescer =>
      new EventCoalescer(clock, (draft) => telemetry.emit(draft), {
        kind,
        severity: isWarning ? "warning" : "info",
        text,
        details: {},
      });
    this.#telemetry = telemetry;
    this.#coalescers = {
      login: createCoalescer("login", false, "accepted other logins"),
      loginFailed: createCoalescer("loginFailed", true, "refused other logins"),
      accessDenied: createCoalescer("accessDenied", true, "refused other requests"),
      adminRequest: createCoalescer(
        "adminRequest",
        false,
        "accepted other administrative requests",
      ),
    };
  }

  /** Reports each change that `entry` has made to users, roles or access settings. */
  reportAccessChanges(entry: LogEntry, accessRevision: number): void {
    const command = decodeCommand(entry.data);
    if (command.kind !== "changeAccess") return;
    const principal = command.principal ?? null;
    for (const change of command.changes) {
      this.#telemetry.emit({
        kind: "accessChanged",
        severity: "info",
        text: `changed access for ${principalText(principal)}: ${accessChangeText(change)}`,
        details: {
          by: principalId(principal),
          change: change.kind,
          user: "user" in change ? change.user : null,
          role: "role" in change ? change.role : null,
          accessRevision,
          index: entry.index,
        },
      });
    }
  }

  /**
   * Reports a request that this node is about to serve. What happens depends on the `audit` mode of
   * the request's type:
   * - `ifAdministrative`: the request is reported only if it needs an administrative permission.
   * - `folded`: the request is always reported, but repeats are merged ("folded") into one event,
   * because programs send such requests routinely.
   */
  reportAccepted(request: ClientRequest, caller: Caller): void {
    const { permission } = CLIENT_REQUESTS[request.type];
    const { audit, auditDetail } = traitsOf(request.type);
    if (audit === "ifAdministrative" && !ADMINISTRATIVE_PERMISSIONS.has(permission)) return;
    const detail = auditDetail(request);
    const draft: EventDraft = {
      kind: "adminRequest",
      severity: "info",
      text: `accepted ${request.type}${detail === null ? "" : ` (${detail})`} from ${callerText(caller)}`,
      details: { ...detailsOf(caller), request: request.type },
    };
    if (audit === "folded") this.#coalescers.adminRequest.add(draft);
    else this.#telemetry.emit(draft);
  }

  /**
   * Reports a refused request, if it failed authentication or lacked permission. The error message
   * is left out, because it may contain key names.
   */
  reportRefused(
    type: ClientRequest["type"],
    caller: Caller,
    { code }: Pick<Refusal, "code">,
  ): void {
    if (code !== "unauthenticated" && code !== "permissionDenied") return;
    this.#coalescers.accessDenied.add({
      kind: "accessDenied",
      severity: "warning",
      text: `refused ${type} from ${callerText(caller)}: ${code}`,
      details: { ...detailsOf(caller), request: type, code },
    });
  }

  /** Reports a successful login, by password or by the certificate of a user or the admin. */
  reportLogin(caller: Caller): void {
    const { principal } = caller;
    const credential = principal?.kind === "user" ? principal.credential : null;
    const serial = credential !== null && "serial" in credential ? credential.serial : null;
    const method = credential?.kind === "password" ? "password" : "certificate";
    this.#coalescers.login.add({
      kind: "login",
      severity: "info",
      text: `accepted the ${method} of ${callerText(caller)}`,
      details: { ...detailsOf(caller), method, serial },
    });
  }

  /**
   * Reports a failed login. Pass null as `user` if no such user exists. An unknown name must not be
   * logged, because it may be a password typed in the wrong place.
   */
  reportFailedLogin(user: string | null, { address }: Caller, { code }: Refusal): void {
    const whom = user === null ? "an unknown user" : `user ${user}`;
    this.#coalescers.loginFailed.add({
      kind: "loginFailed",
      severity: "warning",
      text: `refused a login as ${whom} from ${hostOf(address)}: ${code}`,
      details: { user, address, code },
    });
  }

  /** Emits the pending counts of rate-limited events. */
  stop(): void {
    for (const coalescer of Object.values(this.#coalescers)) coalescer.stop();
  }
}

function principalId(principal: Principal | null): string {
  if (principal === null) return "anonymous";
  return principal.kind === "admin" ? "admin" : `user/${principal.name}`;
}

function detailsOf({ principal, node, address, via }: Caller): EventDraft["details"] {
  return { by: node === null ? principalId(principal) : `node/${node}`, address, via };
}

/**
 * Describes the caller without its port, so that a client that reconnects still counts as the same
 * caller.
 */
function callerText({ principal, node, address, via }: Caller): string {
  const who = node === null ? principalText(principal) : `node ${node}`;
  return `${who} at ${hostOf(address)}${via === null ? "" : ` through ${via}`}`;
}

export function hostOf(address: string): string {
  return parseAddress(address)?.host ?? "an unknown address";
}
