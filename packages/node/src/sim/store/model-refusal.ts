import type { RequestErrorCode } from "@quorate/wire";

/** Why the model does nothing. */
export interface ModelRefusal {
  readonly kind: "refused";
  readonly code: RequestErrorCode;
  /** Tells refusals of one code apart; empty: there is nothing to tell. */
  readonly message: string;
}

export function refusal(code: RequestErrorCode, message = ""): ModelRefusal {
  return { kind: "refused", code, message };
}
