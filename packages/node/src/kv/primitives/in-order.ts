/**
 * Yields `items` in ascending order, and consumes the array. Unlike a sort, it does only linear
 * work before the first item: it keeps the rest in a binary heap.
 */
export function* inOrder<Item>(
  items: Item[],
  compare: (a: Item, b: Item) => number,
): Generator<Item, void> {
  const siftDown = (item: Item, from: number): void => {
    let at = from;
    for (let child = 2 * at + 1; child < items.length; child = 2 * at + 1) {
      const isRight =
        child + 1 < items.length && compare(items[child + 1] as Item, items[child] as Item) < 0;
      if (isRight) child += 1;
      if (compare(items[child] as Item, item) >= 0) break;
      items[at] = items[child] as Item;
      at = child;
    }
    items[at] = item;
  };
  for (let at = (items.length >>> 1) - 1; at >= 0; at--) siftDown(items[at] as Item, at);
  while (items.length > 0) {
    const first = items[0] as Item;
    const last = items.pop() as Item;
    if (items.length > 0) siftDown(last, 0);
    yield first;
  }
}
