import type { AccessChange } from "@quorate/wire";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import { hasFeature } from "../kv/primitives/features.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { RaftView } from "../raft/index.ts";
import type { Proposer } from "../service/writes/proposer.ts";

export interface SecureSettingOptions {
  readonly store: Pick<KvStateMachine, "level" | "access">;
  readonly proposer: () => Proposer;
  readonly acceptsWrites: () => boolean;
}

const CHANGES: readonly AccessChange[] = [{ kind: "requireTls" }, { kind: "enableAuth" }];

/** A leader with the setting `secure` commits it, so that members without the setting enforce it too. */
export class SecureSetting implements DriverObserver<KvResult> {
  readonly #options: SecureSettingOptions;
  #isProposing = false;

  constructor(options: SecureSettingOptions) {
    this.#options = options;
  }

  onStep(_before: RaftView, { role }: RaftView): void {
    const { store, proposer, acceptsWrites } = this.#options;
    if (store.access.isAuthEnabled || role !== "leader" || this.#isProposing) return;
    if (!hasFeature(store, "access") || !acceptsWrites()) return;
    this.#isProposing = true;
    const done = (): void => {
      this.#isProposing = false;
    };
    proposer().propose({ kind: "changeAccess", changes: CHANGES }, null, done, { kind: "admin" });
  }
}
