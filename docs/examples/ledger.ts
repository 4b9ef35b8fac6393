/** A bank ledger: `quorate up --app docs/examples/ledger.ts`. See docs/guides/state-machine.md. */
import { defineStateMachine, RefusalError } from "quorate/client";
import { z } from "zod";

const Open = z.object({ name: z.string(), amount: z.int32().min(0) });
const Transfer = z.object({ from: z.string(), to: z.string(), amount: z.int32().min(1) });

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default defineStateMachine({ accounts: new Map<string, { balance: number }>() })
  .command("open", Open, ({ accounts }, { name, amount }) => {
    if (accounts.has(name)) throw new RefusalError("exists", `${name} already has an account`);
    accounts.set(name, { balance: amount });
  })
  .command("transfer", Transfer, ({ accounts }, { from, to, amount }) => {
    const [payer, payee] = [accounts.get(from), accounts.get(to)];
    if (payer === undefined || payee === undefined) throw new RefusalError("noAccount");
    if (payer.balance < amount) throw new RefusalError("noFunds", `${from} has ${payer.balance}`);
    payer.balance -= amount;
    payee.balance += amount;
    return payer.balance;
  })
  .query("accounts", ({ accounts }) => accounts);
