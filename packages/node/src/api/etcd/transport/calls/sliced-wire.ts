import type { CallTransport } from "./api-call.ts";

/**
 * Large responses are written in slices of this size. To free memory, the node may drop a client
 * that reads nothing for too long. Each slice that is sent shows that the client is still reading.
 */
export const SLICE_BYTES: number = 128 * 1024;

type Output = Pick<CallTransport, "write" | "finish">;

/**
 * Wraps a call's transport so that large responses are written one slice at a time, with a call of
 * `onProgress` between slices. A single large write would report nothing until its last byte was
 * sent, so a client that reads slowly would look stalled.
 */
export function withWriteProgress(transport: CallTransport, onProgress: () => void): CallTransport {
  const { input, output, metadata, framing, encoding } = transport;
  const encode = (response: object): Buffer => transport.encode(response);
  return {
    input,
    output,
    metadata,
    framing,
    encoding,
    encode,
    ...slicedOutput(transport, onProgress),
  };
}

export function slicedOutput(output: Output, onProgress: () => void): Output {
  const queue: { bytes: Buffer; readonly onSent: () => void }[] = [];
  let inFlightBytes = 0;
  const writeNext = (): void => {
    for (let [next] = queue; next !== undefined && inFlightBytes < SLICE_BYTES; [next] = queue) {
      const { bytes, onSent } = next;
      const isLast = bytes.length <= SLICE_BYTES;
      const slice = isLast ? bytes : bytes.subarray(0, SLICE_BYTES);
      if (isLast) queue.shift();
      else next.bytes = bytes.subarray(SLICE_BYTES);
      inFlightBytes += slice.length;
      output.write(slice, () => {
        inFlightBytes -= slice.length;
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
