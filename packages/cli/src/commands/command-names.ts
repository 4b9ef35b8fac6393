import type { Command } from "commander";

export function commandNamed(parent: Command, name = ""): Command | undefined {
  return parent.commands.find((one) => one.name() === name || one.aliases().includes(name));
}

/**
 * Suggests commands for an unknown `word`. A command matches if `word` abbreviates its name (`part`
 * suggests `partition`), or starts with its name (`dashboard` suggests `dash`). The Commander
 * library's own suggestions cover only typos.
 */
export function similarCommands(parent: Command, word: string): string[] {
  const typed = word.toLowerCase();
  const hasPrefix = (text: string, prefix: string): boolean =>
    prefix.length > 2 && text.startsWith(prefix);
  return parent
    .createHelp()
    .visibleCommands(parent)
    .map((command) => command.name())
    .filter(
      (name) => hasPrefix(typed, name) || name.split("-").some((part) => hasPrefix(part, typed)),
    );
}
