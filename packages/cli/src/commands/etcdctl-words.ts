const ONE_WATCH = "quorate watch <key>   (one command for each key or range)";
const ONE_FILE = "--credentials <file>   (one PEM file with the certificate, its key and the CA)";

/** Our equivalents of etcdctl commands and flags that this program lacks. */
const EQUIVALENTS: Readonly<Record<string, string>> = {
  endpoint: "quorate status",
  alarm: "quorate status",
  check: "quorate bench put",
  snapshot: "quorate export <file>",
  "make-mirror": "quorate export | quorate --endpoints <host:port> import -",
  "watch -i": ONE_WATCH,
  "watch --interactive": ONE_WATCH,
  "--cacert": ONE_FILE,
  "--cert": ONE_FILE,
  "--key": ONE_FILE,
  "--password": "QUORATE_PASSWORD=<password>   (with --user; other users can see a command line)",
  "--dial-timeout": "--timeout 5s   (it includes the time to connect)",
};

/** Suggests the equivalent of an unknown command or flag, if it is one of etcdctl's. */
export function sameAsInEtcdctl(message: string, command = ""): string[] {
  const { word = "" } = /^unknown (?:command|option) '(?<word>[^'=]+)/u.exec(message)?.groups ?? {};
  return Object.entries(EQUIVALENTS).flatMap(([known, same]) =>
    known === word || known === `${command} ${word}` ? [same] : [],
  );
}
