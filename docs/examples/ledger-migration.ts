/**
 * The version between a ledger that kept its accounts in a Map of the state, and ledger.ts. It serves
 * both places, and `migrate` moves the Map into keys. See docs/guides/state-machine.md.
 */
import { defineStateMachine, json, RefusalError } from "quorate/client";
import type { CommandHandlerContext, KeyReader } from "quorate/client";
import { z } from "zod";

const DAY_MS = 86_400_000;

const Balance = z.int();
// Loose, so that a transfer keeps the fields that a later version adds.
const Account = z.looseObject({ balance: Balance });
const Ranked = z.object({ balance: Balance, name: z.string() });
const Open = z.object({ name: z.string(), amount: z.int32().min(0) });
const Transfer = z.object({
  from: z.string(),
  to: z.string(),
  amount: z.int32().min(1),
  id: z.string().max(200).optional(),
});

// An earlier version kept its accounts in this Map, and they stay there until `migrate` moves them.
const initial = { accounts: new Map<string, { balance: number }>() };
type State = typeof initial;
type Keys = Pick<CommandHandlerContext, "get" | "put" | "delete">;

/** Keys sort as text, so the number has a fixed width. */
const indexKey = (name: string, balance: number): string =>
  `by-balance/${String(balance).padStart(16, "0")}/${name}`;

const balanceOf = (state: State, { get }: Pick<KeyReader, "get">, name: string) =>
  (get(`accounts/${name}`, Account) ?? state.accounts.get(name))?.balance;

function putAccount({ put }: Keys, name: string, account: { balance: number }): void {
  const { balance } = account;
  put(`accounts/${name}`, json(account));
  put(indexKey(name, balance), json({ name, balance }));
}

/** Reads the balance just before it writes it, so that a transfer to oneself creates no money. */
function add(state: State, keys: Keys, name: string, amount: number): void {
  const account = keys.get(`accounts/${name}`, Account);
  if (account !== undefined) {
    keys.delete(indexKey(name, account.balance));
    putAccount(keys, name, { ...account, balance: account.balance + amount });
  } else if (state.accounts.size === 0) putAccount(keys, name, { balance: amount });
  // Until `migrate`, a member with the earlier version may lead, and it knows only the Map.
  else state.accounts.set(name, { balance: (state.accounts.get(name)?.balance ?? 0) + amount });
}

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine(initial, {
  keyPrefixes: ["accounts/", "by-balance/", "requests/"],
})
  .command("open", Open, (state, { name, amount }, keys) => {
    if (balanceOf(state, keys, name) !== undefined) {
      throw new RefusalError("exists", `${name} already has an account`);
    }
    add(state, keys, name, amount);
  })
  .command("transfer", Transfer, (state, { from, to, amount, id }, keys) => {
    const earlier = id === undefined ? undefined : keys.get(`requests/${id}`, Balance);
    if (earlier !== undefined) return earlier;
    const funds = balanceOf(state, keys, from);
    if (funds === undefined || balanceOf(state, keys, to) === undefined) {
      throw new RefusalError("noAccount");
    }
    if (funds < amount) throw new RefusalError("noFunds", `${from} has ${funds}`);
    add(state, keys, from, -amount);
    add(state, keys, to, amount);
    const left = from === to ? funds : funds - amount;
    if (id !== undefined) keys.put(`requests/${id}`, json(left), { ttlMs: DAY_MS });
    return left;
  })
  // Send this once, when every member has this version. A command writes at most 128 keys, so it repeats itself.
  .command(
    "migrate",
    ({ accounts }, _, context) => {
      for (const [name, account] of accounts.entries().take(50).toArray()) {
        putAccount(context, name, account);
        accounts.delete(name);
      }
      if (accounts.size > 0) context.schedule("migrate", 0, "migrate");
      return accounts.size;
    },
    { allowWhenFull: true },
  )
  .query("balance", z.string(), (state, name, keys) => balanceOf(state, keys, name))
  .query("largest", ({ accounts }, _, { range }) => {
    if (accounts.size > 0) throw new RefusalError("notMigrated", "the command migrate must finish");
    const largest = range({ prefix: "by-balance/", order: "descend" }, Ranked).take(10);
    return Array.from(largest, ([, account]) => account);
  })
  // This fails beyond 100,000 accounts. `quorate export` lists any number.
  .query("accounts", ({ accounts }, _, { range }) => {
    const all = new Map(accounts);
    for (const [key, account] of range({ prefix: "accounts/" }, Account)) {
      all.set(key.slice("accounts/".length), account);
    }
    return all;
  });
