/** The keys from `start` up to, but not including, `end`, as `keyText`. */
export interface Interval {
  readonly start: string;
  readonly end: string;
}

interface Branch<Item> {
  readonly item: Item;
  left: Tree<Item>;
  right: Tree<Item>;
  height: number;
  /** The greatest end in this subtree. */
  reach: string;
}

type Tree<Item> = Branch<Item> | null;

/** Distinct intervals in an AVL tree, so that adding, removing and each match take O(log n). */
export class IntervalTree<Item extends Interval> {
  #root: Tree<Item> = null;

  get isEmpty(): boolean {
    return this.#root === null;
  }

  /** The item with exactly these bounds, or null. */
  find(interval: Interval): Item | null {
    let tree = this.#root;
    while (tree !== null) {
      const order = compare(interval, tree.item);
      if (order === 0) return tree.item;
      tree = order < 0 ? tree.left : tree.right;
    }
    return null;
  }

  add(item: Item): void {
    this.#root = added(this.#root, item);
  }

  remove(item: Item): void {
    this.#root = removed(this.#root, item);
  }

  /** The intervals that contain `key`, the one that starts last first. */
  containing(key: string): Item[] {
    const found: Item[] = [];
    collect(this.#root, key, found);
    return found;
  }
}

function collect<Item extends Interval>(root: Tree<Item>, key: string, found: Item[]): void {
  for (let tree = root; tree !== null && tree.reach > key; tree = tree.left) {
    if (tree.item.start > key) continue;
    collect(tree.right, key, found);
    if (tree.item.end > key) found.push(tree.item);
  }
}

function compare(a: Interval, b: Interval): number {
  if (a.start !== b.start) return a.start < b.start ? -1 : 1;
  if (a.end === b.end) return 0;
  return a.end < b.end ? -1 : 1;
}

function added<Item extends Interval>(tree: Tree<Item>, item: Item): Branch<Item> {
  if (tree === null) return { item, left: null, right: null, height: 1, reach: item.end };
  const side = compare(item, tree.item) < 0 ? "left" : "right";
  tree[side] = added(tree[side], item);
  return balanced(tree);
}

function removed<Item extends Interval>(tree: Tree<Item>, item: Item): Tree<Item> {
  if (tree === null) return null;
  if (tree.item !== item) {
    const side = compare(item, tree.item) < 0 ? "left" : "right";
    tree[side] = removed(tree[side], item);
    return balanced(tree);
  }
  if (tree.right === null) return tree.left;
  let next = tree.right;
  while (next.left !== null) next = next.left;
  return balanced({ ...tree, item: next.item, right: removed(tree.right, next.item) });
}

function balanced<Item extends Interval>(tree: Branch<Item>): Branch<Item> {
  const excess = heightOf(tree.left) - heightOf(tree.right);
  const high = excess > 0 ? "left" : "right";
  const low = excess > 0 ? "right" : "left";
  const child = tree[high];
  if (child === null || Math.abs(excess) < 2) return updated(tree);
  if (heightOf(child[low]) > heightOf(child[high])) tree[high] = lifted(child, low);
  return lifted(tree, high);
}

/** A rotation: the child on `side` takes the place of `tree`. */
function lifted<Item extends Interval>(tree: Branch<Item>, side: "left" | "right"): Branch<Item> {
  const other = side === "left" ? "right" : "left";
  const child = tree[side];
  if (child === null) return tree;
  tree[side] = child[other];
  child[other] = updated(tree);
  return updated(child);
}

function updated<Item extends Interval>(tree: Branch<Item>): Branch<Item> {
  const { item, left, right } = tree;
  tree.height = 1 + Math.max(heightOf(left), heightOf(right));
  tree.reach = item.end;
  if (left !== null && left.reach > tree.reach) tree.reach = left.reach;
  if (right !== null && right.reach > tree.reach) tree.reach = right.reach;
  return tree;
}

function heightOf(tree: Tree<unknown>): number {
  return tree?.height ?? 0;
}
