/** The steps of `quorate recover`. */
export type { RecoveryProgress, RecoveryResult } from "./apply-recovery.ts";
export { applyRecovery } from "./apply-recovery.ts";
export type { RecoveryTarget } from "./plan-recovery.ts";
export { cancelRecovery, planRecovery } from "./plan-recovery.ts";
export { RecoveryError } from "./recovery-error.ts";
export { describeStranded } from "./recovery-plan.ts";
export type { Assessment, Survivor } from "./recovery-plan.ts";
