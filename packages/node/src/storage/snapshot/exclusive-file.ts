/* From fcntl.h and signal.h, for Linux on x64 and arm64. */
const F_SETSIG = 10;
const F_SETLEASE = 1024;
const F_WRLCK = 1;
const F_UNLCK = 2;
const SIGURG = 23;

type Fcntl = (descriptor: number, command: number, argument: number) => number;

interface Libc {
  readonly functions: { readonly fcntl: Fcntl };
}

let libc: Libc | null | undefined;

/**
 * Whether `descriptor` is the only open descriptor of its file, across all processes and
 * containers. It tests this by requesting a kernel write lease on the file (F_SETLEASE in
 * fcntl(2)), which Linux grants only in that case. Returns false where the test is unavailable.
 */
export function isOnlyDescriptor(descriptor: number): boolean {
  if (libc === undefined) libc = loadLibc();
  if (libc === null) return false;
  const { fcntl } = libc.functions;
  // If the file were opened during the lease, the kernel would send SIGIO, which ends this process.
  // Ask for SIGURG instead, which is ignored.
  return (
    fcntl(descriptor, F_SETSIG, SIGURG) === 0 &&
    fcntl(descriptor, F_SETLEASE, F_WRLCK) === 0 &&
    fcntl(descriptor, F_SETLEASE, F_UNLCK) === 0
  );
}

/** Null on a Node.js without `node:ffi`, or one that forbids it. */
function loadLibc(): Libc | null {
  if (process.platform !== "linux" || !["x64", "arm64"].includes(process.arch)) return null;
  // Loading `node:ffi` emits an "experimental" warning. Suppress it, because it would put a line of
  // plain text into the JSON log.
  const emitWarning: unknown = Reflect.get(process, "emitWarning");
  try {
    process.emitWarning = () => undefined;
    return process.getBuiltinModule("node:ffi").dlopen(null, {
      fcntl: { arguments: ["int32", "int32", "int32"], return: "int32" },
    });
  } catch {
    return null;
  } finally {
    Reflect.set(process, "emitWarning", emitWarning);
  }
}
