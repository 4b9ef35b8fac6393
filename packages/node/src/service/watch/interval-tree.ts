/**
 * The keys from `start` up to, but not including, `end`. Both are Latin-1 strings from `keyText`,
 * which sort like the keys' bytes.
 */
export interface Interval {
  readonly start: string;
  readonly end: string;
}

interface TreeNode<Item> {
  readonly item: Item;
  left: Tree<Item>;
  right: Tree<Item>;
  height: number;
  /** The greatest end in this subtree. */
  maxEnd: string;
}

type Tree<Item> = TreeNode<Item> | null;

/**
 * A set of distinct intervals, stored in an AVL tree. Adding or removing one takes O(log n).
 * Finding the intervals that contain a key takes O(log n) per result.
 */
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
    this.#root = insert(this.#root, item);
  }

  remove(item: Item): void {
    this.#root = removeItem(this.#root, item);
  }

  /** The intervals that contain `key`, in descending order of their start. */
  containing(key: string): Item[] {
    const found: Item[] = [];
    collectContaining(this.#root, key, found);
    return found;
  }
}

function collectContaining<Item extends Interval>(
  root: Tree<Item>,
  key: string,
  found: Item[],
): void {
  for (let tree = root; tree !== null && tree.maxEnd > key; tree = tree.left) {
    if (tree.item.start > key) continue;
    collectContaining(tree.right, key, found);
    if (tree.item.end > key) found.push(tree.item);
  }
}

function compare(a: Interval, b: Interval): number {
  if (a.start !== b.start) return a.start < b.start ? -1 : 1;
  if (a.end === b.end) return 0;
  return a.end < b.end ? -1 : 1;
}

function insert<Item extends Interval>(tree: Tree<Item>, item: Item): TreeNode<Item> {
  if (tree === null) return { item, left: null, right: null, height: 1, maxEnd: item.end };
  const side = compare(item, tree.item) < 0 ? "left" : "right";
  tree[side] = insert(tree[side], item);
  return rebalance(tree);
}

function removeItem<Item extends Interval>(tree: Tree<Item>, item: Item): Tree<Item> {
  if (tree === null) return null;
  if (tree.item !== item) {
    const side = compare(item, tree.item) < 0 ? "left" : "right";
    tree[side] = removeItem(tree[side], item);
    return rebalance(tree);
  }
  if (tree.right === null) return tree.left;
  let successor = tree.right;
  while (successor.left !== null) successor = successor.left;
  return rebalance({
    ...tree,
    item: successor.item,
    right: removeItem(tree.right, successor.item),
  });
}

function rebalance<Item extends Interval>(tree: TreeNode<Item>): TreeNode<Item> {
  const balanceFactor = heightOf(tree.left) - heightOf(tree.right);
  const tallerSide = balanceFactor > 0 ? "left" : "right";
  const shorterSide = balanceFactor > 0 ? "right" : "left";
  const child = tree[tallerSide];
  if (child === null || Math.abs(balanceFactor) < 2) return updateHeightAndMaxEnd(tree);
  if (heightOf(child[shorterSide]) > heightOf(child[tallerSide])) {
    tree[tallerSide] = rotate(child, shorterSide);
  }
  return rotate(tree, tallerSide);
}

/** A rotation: the child on `side` takes the place of `tree`. */
function rotate<Item extends Interval>(
  tree: TreeNode<Item>,
  side: "left" | "right",
): TreeNode<Item> {
  const oppositeSide = side === "left" ? "right" : "left";
  const child = tree[side];
  if (child === null) return tree;
  tree[side] = child[oppositeSide];
  child[oppositeSide] = updateHeightAndMaxEnd(tree);
  return updateHeightAndMaxEnd(child);
}

function updateHeightAndMaxEnd<Item extends Interval>(tree: TreeNode<Item>): TreeNode<Item> {
  const { item, left, right } = tree;
  tree.height = 1 + Math.max(heightOf(left), heightOf(right));
  tree.maxEnd = item.end;
  if (left !== null && left.maxEnd > tree.maxEnd) tree.maxEnd = left.maxEnd;
  if (right !== null && right.maxEnd > tree.maxEnd) tree.maxEnd = right.maxEnd;
  return tree;
}

function heightOf(tree: Tree<unknown>): number {
  return tree?.height ?? 0;
}
