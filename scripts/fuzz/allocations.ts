/*
 * Counts the bytes requested for buffers and arrays, so that a target can bound an input's cost: a
 * false length field must not cause a large allocation.
 */
let countedBytes = 0;

/**
 * From now on {@link allocatedBytes} counts. Call it once in a thread, after the targets are made:
 * the X.509 library that issues their certificates does not work with the replaced constructors.
 */
export function countAllocations(): void {
  globalThis.Uint8Array = withCounting(globalThis.Uint8Array);
  globalThis.ArrayBuffer = withCounting(globalThis.ArrayBuffer);
  globalThis.Array = withCounting(globalThis.Array);
  for (const name of ["alloc", "allocUnsafe", "allocUnsafeSlow"] as const) {
    const original = Buffer[name].bind(Buffer) as (size: number) => Buffer;
    Object.defineProperty(Buffer, name, {
      value: (size: number, ...rest: unknown[]) => {
        countedBytes += size;
        return Reflect.apply(original, Buffer, [size, ...rest]);
      },
    });
  }
  const concat = Buffer.concat.bind(Buffer);
  Buffer.concat = (...args) => {
    const joined = concat(...args);
    countedBytes += joined.length;
    return joined;
  };
}

/**
 * The total bytes requested so far by allocations with an explicit size. An array element counts as
 * eight.
 */
export function allocatedBytes(): number {
  return countedBytes;
}

function withCounting<Constructor extends abstract new (...args: never[]) => object>(
  original: Constructor,
): Constructor {
  const weight = (original as unknown) === Array ? 8 : 1;
  const proxy: Constructor = new Proxy(original, {
    construct(target, args: unknown[], newTarget) {
      if (typeof args[0] === "number" && args.length === 1) countedBytes += weight * args[0];
      const actualTarget = newTarget === proxy ? target : newTarget;
      return Reflect.construct(target, args, actualTarget) as object;
    },
  });
  return proxy;
}
