/**
 * A bank ledger: `quorate up --app docs/examples/ledger.ts`. See docs/guides/state-machine.md.
 *
 *   accounts/NAME            the balance
 *   by-balance/BALANCE/NAME  an index of the accounts
 *   requests/ID              the result of a transfer that had an id, for a day
 */
import { type CommandHandlerContext, defineStateMachine, json, RefusalError } from "quorate/client";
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

type Keys = Pick<CommandHandlerContext, "get" | "put" | "delete">;

/** Keys sort as text, so the number has a fixed width. */
const indexKey = (name: string, balance: number): string =>
  `by-balance/${String(balance).padStart(16, "0")}/${name}`;

function putAccount({ put }: Keys, name: string, account: { balance: number }): void {
  const { balance } = account;
  put(`accounts/${name}`, json(account));
  put(indexKey(name, balance), json({ name, balance }));
}

function accountOf({ get }: Keys, name: string): z.infer<typeof Account> {
  const account = get(`accounts/${name}`, Account);
  if (account === undefined) throw new RefusalError("noAccount");
  return account;
}

/** Reads the balance just before it writes it, so that a transfer to oneself creates no money. */
function add(keys: Keys, name: string, amount: number): void {
  const account = accountOf(keys, name);
  keys.delete(indexKey(name, account.balance));
  putAccount(keys, name, { ...account, balance: account.balance + amount });
}

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine({}, { keyPrefixes: ["accounts/", "by-balance/", "requests/"] })
  .command("open", Open, (_, { name, amount }, keys) => {
    if (keys.get(`accounts/${name}`) !== undefined) {
      throw new RefusalError("exists", `${name} already has an account`);
    }
    putAccount(keys, name, { balance: amount });
  })
  .command("transfer", Transfer, (_, { from, to, amount, id }, keys) => {
    const earlier = id === undefined ? undefined : keys.get(`requests/${id}`, Balance);
    if (earlier !== undefined) return earlier;
    const funds = accountOf(keys, from).balance;
    add(keys, to, amount);
    // A refusal also undoes the line above.
    if (funds < amount) throw new RefusalError("noFunds", `${from} has ${funds}`);
    add(keys, from, -amount);
    const left = accountOf(keys, from).balance;
    if (id !== undefined) keys.put(`requests/${id}`, json(left), { ttlMs: DAY_MS });
    return left;
  })
  .query("balance", z.string(), (_, name, { get }) => get(`accounts/${name}`, Account)?.balance)
  .query("largest", (_, __, { range }) => {
    const largest = range({ prefix: "by-balance/", order: "descend" }, Ranked).take(10);
    return Array.from(largest, ([, account]) => account);
  })
  // This fails beyond 100,000 accounts. `quorate export` lists any number.
  .query("accounts", (_, __, { range }) => {
    const accounts = range({ prefix: "accounts/" }, Account);
    return new Map(accounts.map(([key, account]) => [key.slice("accounts/".length), account]));
  });
