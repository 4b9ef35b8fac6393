import type { RequestErrorCode } from "@quorate/wire";

/** Why the model rejects a command. */
export interface ModelRefusal {
  readonly kind: "refused";
  readonly code: RequestErrorCode;
  /** Distinguishes refusals with the same code. May be empty. */
  readonly message: string;
}

export function refusal(code: RequestErrorCode, message = ""): ModelRefusal {
  return { kind: "refused", code, message };
}
