import type { CallWire } from "./api-call.ts";

/**
 * Large responses are written in slices of this size. A client that reads one slice within the
 * memory budget's stall timeout counts as slow rather than stalled.
 */
export const SLICE_BYTES: number = 128 * 1024;

type Output = Pick<CallWire, "write" | "finish">;

/**
 * Wraps `wire` so that large responses are written one slice at a time. A write's callback fires
 * only when all of its bytes are sent, so a client that is reading a large response would otherwise
 * look stalled.
 */
export function slicedWire(wire: CallWire, onProgress: () => void): CallWire {
  const { input, output, metadata, framing, encoding } = wire;
  const encode = (response: object): Buffer => wire.encode(response);
  return { input, output, metadata, framing, encoding, encode, ...slicedOutput(wire, onProgress) };
}

export function slicedOutput(output: Output, onProgress: () => void): Output {
  const queue: { bytes: Buffer; readonly onSent: () => void }[] = [];
  let unsentBytes = 0;
  const writeNext = (): void => {
    for (let [next] = queue; next !== undefined && unsentBytes < SLICE_BYTES; [next] = queue) {
      const { bytes, onSent } = next;
      const isLast = bytes.length <= SLICE_BYTES;
      const slice = isLast ? bytes : bytes.subarray(0, SLICE_BYTES);
      if (isLast) queue.shift();
      else next.bytes = bytes.subarray(SLICE_BYTES);
      unsentBytes += slice.length;
      output.write(slice, () => {
        unsentBytes -= slice.length;
        (isLast ? onSent : onProgress)();
        writeNext();
      });
    }
  };
  return {
    write(bytes, onSent) {
      queue.push({ bytes, onSent });
      writeNext();
    },
    finish(error, reply) {
      for (const { bytes, onSent } of queue.splice(0)) output.write(bytes, onSent);
      output.finish(error, reply);
    },
  };
}
