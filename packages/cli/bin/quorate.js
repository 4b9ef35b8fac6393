#!/usr/bin/env node
// Runs on any Node with ES modules, so that an old one gets a clear error, not a failed import.

const NODE_MAJOR_MIN = 26;

if (Number(process.versions.node.split(".")[0]) < NODE_MAJOR_MIN) {
  process.stderr.write(
    `error: quorate needs Node.js ${NODE_MAJOR_MIN} or newer, but this is ${process.version}\n` +
      "  try:  npx quorate …   (in the project's folder, this finds a newer Node.js)\n",
  );
  process.exitCode = 1;
} else {
  await import("../dist/main.js");
}
