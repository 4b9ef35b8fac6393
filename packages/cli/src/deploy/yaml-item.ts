/**
 * The text of the item called `name` in the block list `key`, or of its first item if none has that name.
 * Empty without such a list. Users add containers and claims of their own, with the same keys as ours.
 */
export function itemIn(yaml: string, key: string, name: string): string {
  const code = yaml.replaceAll(/ *#.*/gu, "").replaceAll(/^ *\n/gmu, "");
  const list = new RegExp(String.raw`^ *${key}: *\n(( *)- .*\n(?:\2[- ] .*\n)*)`, "mu");
  const [, lines = "", indent = ""] = list.exec(`${code}\n`) ?? [];
  const items = lines.replaceAll(new RegExp(`^${indent}`, "gmu"), "").split(/^-/mu);
  const named = new RegExp(String.raw`^ {1,4}name: ["']?${name}["']? *$`, "mu");
  return items.find((item) => named.test(item)) ?? items[1] ?? "";
}
