const ONE_WATCH = "quorate watch <key>   (one command for each key or range)";

/** Commands and flags that etcdctl has and this program has not, and what does the same here. */
const SAME_HERE: Readonly<Record<string, string>> = {
  endpoint: "quorate status",
  alarm: "quorate status",
  check: "quorate bench put",
  snapshot: "quorate export <file>",
  "make-mirror": "quorate export | quorate --endpoints <host:port> import -",
  "watch -i": ONE_WATCH,
  "watch --interactive": ONE_WATCH,
  "--dial-timeout": "--timeout 5s   (it includes the time to connect)",
};

/** What to type in place of a word that this program does not know; nothing where etcdctl does not either. */
export function sameAsInEtcdctl(message: string, command = ""): string[] {
  const { word = "" } = /^unknown (?:command|option) '(?<word>[^'=]+)/u.exec(message)?.groups ?? {};
  return Object.entries(SAME_HERE).flatMap(([known, same]) =>
    known === word || known === `${command} ${word}` ? [same] : [],
  );
}
