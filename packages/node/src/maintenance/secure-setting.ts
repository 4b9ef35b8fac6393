import type { AccessChange } from "@quorate/wire";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import { BASE_LEVEL } from "../kv/primitives/features.ts";
import type { RaftView } from "../raft/index.ts";
import type { ServiceDependencies } from "../service/member-parts.ts";

const CHANGES: readonly AccessChange[] = [{ kind: "requireTls" }, { kind: "enableAuth" }];

/**
 * A leader with the setting `secure` commits an entry that requires TLS and enables authentication,
 * so that members without the setting enforce both too.
 */
export class SecureSetting implements DriverObserver<KvResult> {
  readonly #node: ServiceDependencies;
  #isProposing = false;

  constructor(node: ServiceDependencies) {
    this.#node = node;
  }

  onStep(_before: RaftView, { role }: RaftView): void {
    const { store, proposer, disk } = this.#node;
    if (store.access.isAuthEnabled || role !== "leader" || this.#isProposing) return;
    if (store.level < BASE_LEVEL || disk.logState() !== "ok") return;
    this.#isProposing = true;
    const done = (): void => {
      this.#isProposing = false;
    };
    proposer.propose({ kind: "changeAccess", changes: CHANGES }, null, done, { kind: "admin" });
  }
}
