// What the pinned Node.js needs of the system. A clone's setup uses this too.

export const INSTALL_NODE = "install Node.js 26 or newer, or set QUORATE_NODEJS to the path of one";

/** The libraries that a minimal system may lack, and their packages for apt and dnf. */
const LIBRARIES = [
  { file: "libatomic.so.1", apt: "libatomic1", dnf: "libatomic" },
  { file: "libstdc++.so.6", apt: "libstdc++6", dnf: "libstdc++" },
  { file: "libgcc_s.so.1", apt: "libgcc-s1", dnf: "libgcc" },
];

export function isLinuxWithoutGlibc() {
  if (process.platform !== "linux") return false;
  process.report.excludeNetwork = true;
  return process.report.getReport().header.glibcVersionRuntime === undefined;
}

/** What to install, given what the pinned Node.js printed when it failed to start. */
export function suggestRemedy(failure) {
  // Node.js itself needs only 2.28, but then SQLite would fail next.
  if (/version .(?:GLIBC|CXXABI)/u.test(failure)) {
    return "use a system with glibc 2.34 or newer, such as Debian 12, Ubuntu 22.04 or RHEL 9";
  }
  const missing = LIBRARIES.find(({ file }) => failure.includes(`${file}: cannot open`));
  if (missing === undefined) {
    return isLinuxWithoutGlibc() ? `${INSTALL_NODE} (on Alpine: apk add nodejs)` : INSTALL_NODE;
  }
  return [
    `sudo apt-get install ${missing.apt}`,
    `or, on Fedora and RHEL: sudo dnf install ${missing.dnf}`,
    "or set QUORATE_NODEJS to the path of a Node.js 26 or newer that runs here",
  ].join("\n        ");
}
