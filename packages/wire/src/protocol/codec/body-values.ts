import { transactionFrameValues } from "../limit-table.ts";
import { BODY_VALUES_MAX } from "../limits.ts";

export const TXN_CODE = 0x51;
export const TXN_REPLY_CODE = 0x61;

/** The maximum number of MessagePack values in a message body with this type code. */
export function valuesMaxOf(code: unknown): number {
  return code === TXN_CODE || code === TXN_REPLY_CODE
    ? transactionFrameValues.value
    : BODY_VALUES_MAX;
}
