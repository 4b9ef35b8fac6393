/** The number of leading items that pass `test`. None may pass after one has failed. */
export function countWhile<Item>(sorted: ArrayLike<Item>, test: (item: Item) => boolean): number {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (test(sorted[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}
