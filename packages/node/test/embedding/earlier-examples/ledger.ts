/** The ledger of 0.11's manual, with its migration. Programs like it must keep working. */
import { defineStateMachine, json, RefusalError } from "@quorate/client/lib";
import type { CommandHandlerContext, KeyReader } from "@quorate/client/lib";
import { z } from "zod";

const DAY_MS = 86_400_000;

const Balance = z.int();
const Account = z.object({ balance: Balance });
const Ranked = Account.extend({ name: z.string() });
const Open = z.object({ name: z.string(), amount: z.int32().min(0) });
const Transfer = z.object({
  from: z.string(),
  to: z.string(),
  amount: z.int32().min(1),
  id: z.string().max(200).optional(),
});

// An earlier version kept its accounts in this Map, and they stay there until `migrate` moves them.
// A new ledger never uses it, and could begin with {}.
const initial = { accounts: new Map<string, { balance: number }>() };
type State = typeof initial;
type Keys = Pick<CommandHandlerContext, "get" | "put" | "delete">;

/** Keys sort as text, so the number has a fixed width. It is inverted, because ascending scans are faster. */
const rankKey = (name: string, balance: number): string =>
  `largest/${String(Number.MAX_SAFE_INTEGER - balance).padStart(16, "0")}/${name}`;

const balanceOf = (state: State, { get }: Pick<KeyReader, "get">, name: string) =>
  (get(`accounts/${name}`, Account) ?? state.accounts.get(name))?.balance;

function putAccount({ put }: Keys, name: string, balance: number): void {
  put(`accounts/${name}`, json({ balance }));
  put(rankKey(name, balance), json({ name, balance }));
}

/** Reads the balance just before it writes it, so that a transfer to oneself creates no money. */
function add(state: State, keys: Keys, name: string, amount: number): void {
  const account = keys.get(`accounts/${name}`, Account);
  if (account !== undefined) {
    keys.delete(rankKey(name, account.balance));
    putAccount(keys, name, account.balance + amount);
  } else if (state.accounts.size === 0) putAccount(keys, name, amount);
  // Until `migrate`, a member with the earlier version may lead, and it knows only the Map.
  else state.accounts.set(name, { balance: (state.accounts.get(name)?.balance ?? 0) + amount });
}

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine(initial, { keyPrefixes: ["accounts/", "largest/", "requests/"] })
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
      for (const [name, { balance }] of accounts.entries().take(50).toArray()) {
        putAccount(context, name, balance);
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
    return Array.from(range({ prefix: "largest/" }, Ranked).take(10), ([, account]) => account);
  })
  // This fails beyond 100,000 accounts. `quorate export` lists any number.
  .query("accounts", ({ accounts }, _, { range }) => {
    const all = new Map(accounts);
    for (const [key, account] of range({ prefix: "accounts/" }, Account)) {
      all.set(key.slice("accounts/".length), account);
    }
    return all;
  });
