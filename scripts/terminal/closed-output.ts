/**
 * Each script imports this for its side effect: a closed pipe, as in `npm run … | head`, is not a
 * failure.
 */
process.stdout.on("error", endQuietlyOnClosedPipe);
process.stderr.on("error", endQuietlyOnClosedPipe);

let isEnding = false;

/** Treats a closed pipe like Ctrl-C. A script without a SIGINT handler just exits. */
function endQuietlyOnClosedPipe(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE") throw error;
  if (isEnding) return;
  isEnding = true;
  if (!process.emit("SIGINT", "SIGINT")) process.exit();
}
