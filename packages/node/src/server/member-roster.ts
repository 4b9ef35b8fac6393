import type { NodeId } from "@quorate/wire";
import { nameOfMember } from "@quorate/wire";
import { JoinDesk } from "../membership/join-desk.ts";
import { MemberProbe } from "../membership/member-probe.ts";
import { Membership } from "../membership/membership.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { RaftView } from "../raft/index.ts";
import { LagMonitor } from "../reports/lag-monitor.ts";
import type { Telemetry } from "../reports/telemetry.ts";
import type { PortSecurity } from "../security/port-security.ts";
import type { PeerStart } from "../transport/peer-admission.ts";
import type { TcpTransport } from "../transport/tcp-transport.ts";
import { AddressKeeper } from "../membership/address-keeper.ts";
import type { NodeAssemblyOptions } from "./assembly-options.ts";
import { addressIn } from "../membership/member-monitor.ts";
import { knownMembersOf } from "../membership/node-hello.ts";
import { askWithOrigin } from "../membership/origin-check.ts";

/** The parts of the node that the roster uses. `driver` is not read before the first step. */
interface NodeParts {
  readonly driver: RaftDriver<KvResult>;
  readonly transport: TcpTransport;
  readonly telemetry: Telemetry;
  readonly security: PortSecurity;
}

/** Tracks the members' addresses and replication lag, and carries out membership changes. */
export class MemberRoster {
  readonly membership: Membership;
  readonly joins: JoinDesk;
  readonly lag: LagMonitor;
  readonly #options: NodeAssemblyOptions;
  readonly #node: NodeParts;
  readonly #probe: MemberProbe;
  readonly #addresses: AddressKeeper;

  constructor(options: NodeAssemblyOptions, node: NodeParts) {
    const { identity, clock, config } = options;
    const nowMs = (): number => clock.nowMs();
    const isCutOff = (id: NodeId): boolean => node.transport.isCutOff(id);
    this.#options = options;
    this.#node = node;
    this.#probe = new MemberProbe({ ...identity, dialer: node.security.dialer, isCutOff });
    this.lag = new LagMonitor({
      electionTimeoutMs: identity.electionTimeoutMs,
      tickIntervalMs: config.tickIntervalMs,
      nowMs,
    });
    this.membership = this.#createMembership();
    this.joins = new JoinDesk({
      nodeId: identity.nodeId,
      autoReplaceMs: config.autoReplaceMs,
      nowMs,
      soon: (fn) => clock.soon(fn),
      view: () => node.driver.view(),
      lastContactMs: (id) => node.transport.contact(id).lastContactMs,
      probe: (id, address) => this.#probe.ask(id, address),
      membership: this.membership,
    });
    const own = { bootId: identity.bootId, advertiseAddress: identity.address };
    this.#addresses = new AddressKeeper({
      nowMs,
      advertisementOf: (id) => (id === identity.nodeId ? own : node.transport.callOf(id)),
      startupAddressOf: (id) => this.startupAddressOf(id),
      connectedAt: (id) => node.transport.contact(id).address,
      probe: (id, address) => this.#probe.ask(id, address),
      change: (request, done) => this.membership.change(request, done),
    });
  }

  onStep(before: RaftView, after: RaftView): void {
    this.lag.onStep(before, after);
    this.joins.onStep(before, after);
    this.#addresses.onStep(before, after);
  }

  /** The member's address in the configuration, or else its startup address. */
  addressOf(id: NodeId): string | null {
    return addressIn(this.#node.driver.view().configuration, id) ?? this.startupAddressOf(id);
  }

  /** The address that this node was given for the member at startup. */
  startupAddressOf(id: NodeId): string | null {
    const { addresses } = this.#options.directory;
    return addresses.get(id) ?? addresses.get(nameOfMember(id)) ?? null;
  }

  #startOf(id: NodeId): PeerStart | null {
    const { identity, directory } = this.#options;
    if (id !== identity.nodeId) return directory.peerIdentity(id);
    return { ...identity, bootNumber: directory.identity.bootNumber };
  }

  #createMembership(): Membership {
    const { identity } = this.#options;
    return new Membership({
      nodeId: identity.nodeId,
      ask: (id, address) =>
        askWithOrigin(
          {
            ask: (...target) => this.#probe.ask(...target),
            own: () => ({
              ...identity,
              ...knownMembersOf(this.#node.driver.view()),
              level: this.#options.store.level,
            }),
          },
          id,
          address,
        ),
      startOf: (id) => this.#startOf(id),
      isLagging: (id) => this.lag.isLagging(id),
      view: () => this.#node.driver.view(),
      changeMembers: (target, options, done) =>
        this.#node.driver.changeMembers(target, options, done),
      addressOf: (id) => this.addressOf(id),
      soon: (fn) => this.#options.clock.soon(fn),
      onReplaced: (id, withId, failure) => {
        const pair = `${id} with ${withId}`;
        this.#node.telemetry.emit({
          kind: "membersChanged",
          severity: failure === null ? "good" : "warning",
          text: failure === null ? `replaced ${pair}` : `gave up replacing ${pair}: ${failure}`,
          details: { id, withId },
        });
      },
    });
  }
}
