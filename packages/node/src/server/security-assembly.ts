import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import { SecureSetting, type SecureSettingOptions } from "../maintenance/secure-setting.ts";
import { DurableFlags } from "../security/durable-flags.ts";
import { PortSecurity } from "../security/port-security.ts";
import type { NodeAssemblyOptions } from "./assembly-options.ts";

/** Wires up a node's {@link PortSecurity}, and the observers that keep it in step with the log. */
export function assembleSecurity(
  options: NodeAssemblyOptions,
  leader: Omit<SecureSettingOptions, "store">,
): { readonly port: PortSecurity; readonly observers: readonly DriverObserver<KvResult>[] } {
  const { identity, directory, store, stack, log, wallMs, tls = null } = options;
  const isSecure = options.config.security?.isSecure ?? false;
  const { clusterId } = identity;
  const { meter } = options;
  const flags = new DurableFlags(directory, () => store.access);
  const port = new PortSecurity({ clusterId, tls, isSecure, flags, stack, log, wallMs, meter });
  const update = (): void => {
    flags.update();
    port.enforce();
  };
  const follower: DriverObserver<KvResult> = {
    onStep: () => undefined,
    onApplied: (_entry, result) => {
      if (result?.kind === "accessChanged") update();
    },
    onSnapshotInstalled: update,
  };
  // The store may have been restored from a snapshot that was installed just before a crash.
  update();
  const observers = isSecure ? [follower, new SecureSetting({ ...leader, store })] : [follower];
  return { port, observers };
}
