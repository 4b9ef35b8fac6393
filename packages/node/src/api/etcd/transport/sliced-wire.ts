import type { CallWire } from "./api-call.ts";

/** A client that reads this much within the budget's stall timeout is slow, and not stalled. */
export const SLICE_BYTES: number = 128 * 1024;

type Output = Pick<CallWire, "write" | "finish">;

/**
 * A wire that writes a stream's large responses one slice at a time. A write reports only that all of it
 * was sent, so a client that is reading a large response would otherwise look stalled.
 */
export function slicedWire(wire: CallWire, onProgress: () => void): CallWire {
  const { input, output, metadata, framing, encoding } = wire;
  const encode = (response: object): Buffer => wire.encode(response);
  return { input, output, metadata, framing, encoding, encode, ...slicedOutput(wire, onProgress) };
}

export function slicedOutput(output: Output, onProgress: () => void): Output {
  const queue: { bytes: Buffer; readonly onSent: () => void }[] = [];
  const writeNext = (): void => {
    let [next] = queue;
    for (; next !== undefined && next.bytes.length <= SLICE_BYTES; [next] = queue) {
      queue.shift();
      output.write(next.bytes, next.onSent);
    }
    if (next === undefined) return;
    const slice = next.bytes.subarray(0, SLICE_BYTES);
    next.bytes = next.bytes.subarray(SLICE_BYTES);
    output.write(slice, () => {
      onProgress();
      writeNext();
    });
  };
  return {
    write(bytes, onSent) {
      if (queue.length === 0 && bytes.length <= SLICE_BYTES) output.write(bytes, onSent);
      else if (queue.push({ bytes, onSent }) === 1) writeNext();
    },
    finish(error, reply) {
      for (const { bytes, onSent } of queue.splice(0)) output.write(bytes, onSent);
      output.finish(error, reply);
    },
  };
}
