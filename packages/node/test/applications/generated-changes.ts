export const createState = () => ({
  list: [{ n: 1 }, { n: 2 }, { n: 3 }],
  map: new Map([0, 1, 2].map((n) => [n, { n }])),
  set: new Set([0, 1, 2]),
  record: { k0: { n: 0 }, k1: { n: 1 } } as Record<string, unknown>,
  date: new Date(5),
  bytes: Uint8Array.of(1, 2),
});
export type Change = (state: ReturnType<typeof createState>, n: number) => unknown;

export const CHANGES: readonly Change[] = [
  ({ list }, n) => list.push({ n }),
  ({ list }, n) => list.unshift({ n }, { n: -0 }),
  ({ list }) => list.shift(),
  ({ list }) => list.pop(),
  ({ list }, n) => list.splice(n - 2, n, { n }),
  ({ list }, n) => list.splice(n),
  ({ list }) => void list.sort((a, b) => b.n - a.n),
  ({ list }, n) => (list.length = Math.min(n, list.length)),
  ({ list }) => list.map((item) => item.n++),
  (state, n) => (state.list = state.list.filter((item) => item.n !== n)),
  ({ map, list }, n) => map.set(n, list[0] ?? { n }),
  ({ map }, n) => map.delete(n),
  ({ map }) => map.clear(),
  ({ map, list }) => Array.from(map.values(), (item) => [item.n++, list.indexOf(item)]),
  ({ set }, n) => [...set.add(n + 3)],
  ({ set }, n) => set.delete(n),
  (state, n) => (state.record[`k${n}`] = { state, date: state.date, item: state.list[n] }),
  ({ record }, n) => Reflect.deleteProperty(record, `k${n}`),
  ({ date }, n) => date.setTime(n),
  ({ bytes }, n) => bytes.fill(n),
];
