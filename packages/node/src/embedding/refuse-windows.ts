/** The storage relies on POSIX rules for syncing, renaming and locking files. */
export function refuseWindows(): void {
  if (process.platform === "win32") {
    throw new Error("Quorate's nodes do not run on Windows itself: run this program inside WSL");
  }
}
