#!/usr/bin/env sh
":" /*
# With glibc, memory that the storage thread has freed could otherwise not be used by the store.
export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-1}"
# Shorter pauses and less memory for a small heap: docs/reference/performance.md.
# BusyBox's env has no -S, so the first line cannot pass these flags.
nodejs=$(command -v "${QUORATE_NODEJS:-node}")
[ -f "$nodejs" ] && [ -x "$nodejs" ] && exec "$nodejs" --v8-pool-size=1 --max-semi-space-size=8 --initial-old-space-size=48 "$0" "$@"
why="there is no node on the PATH $PATH"
[ -n "${QUORATE_NODEJS:-}" ] && why="QUORATE_NODEJS names no program: $QUORATE_NODEJS"
try="put Node.js 26 or newer on the PATH, or set QUORATE_NODEJS to its path"
printf 'error: quorate finds no Node.js\n  why:  %s\n  try:  %s\n' "$why" "$try" >&2
exit 127
*/
// The shell reads the lines above, and starts this file again with Node.js.
import { start } from "./start.js";

await start("quorated");
