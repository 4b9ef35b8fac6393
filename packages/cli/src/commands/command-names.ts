import type { Command } from "commander";

export function commandNamed(parent: Command, name = ""): Command | undefined {
  return parent.commands.find((one) => one.name() === name || one.aliases().includes(name));
}

/**
 * The commands of which `word` is a longer or a shorter form, such as `dash` for `dashboard`, or
 * `partition` for `part`. Commander itself suggests commands only for typing errors.
 */
export function similarCommands(parent: Command, word: string): string[] {
  const typed = word.toLowerCase();
  const begins = (whole: string, part: string): boolean =>
    part.length > 2 && whole.startsWith(part);
  return parent
    .createHelp()
    .visibleCommands(parent)
    .map((command) => command.name())
    .filter((name) => begins(typed, name) || name.split("-").some((part) => begins(part, typed)));
}
