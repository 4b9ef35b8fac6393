/** A bank ledger: `quorate up --app docs/examples/ledger.ts`. See docs/guides/state-machine.md. */
import type { Application } from "quorate/node";

const USAGE = "error: write open NAME AMOUNT, transfer FROM TO AMOUNT, or balances";

export class Ledger implements Application {
  #balances = new Map<string, bigint>();

  apply(command: Uint8Array): Uint8Array {
    return Buffer.from(this.#run(Buffer.from(command).toString()));
  }

  save(): Uint8Array {
    const accounts = [...this.#balances].map(([name, balance]) => [name, String(balance)]);
    return Buffer.from(JSON.stringify(accounts));
  }

  load(state: Uint8Array): void {
    const accounts = JSON.parse(Buffer.from(state).toString()) as [string, string][];
    this.#balances = new Map(accounts.map(([name, balance]) => [name, BigInt(balance)]));
  }

  /** Independent of `save`, so that a new version can change that format. */
  hash(): string {
    return this.#accounts().join();
  }

  /** Bad input gets a reply, because an exception would stop every member. */
  #run(command: string): string {
    const [, name = "", deposit] = /^open (\w+) (\d{1,15})$/u.exec(command) ?? [];
    if (deposit !== undefined) return this.#open(name, BigInt(deposit));
    const [, from = "", to = "", amount] = /^transfer (\w+) (\w+) (\d{1,15})$/u.exec(command) ?? [];
    if (amount !== undefined) return this.#transfer(from, to, BigInt(amount));
    if (command !== "balances") return USAGE;
    const sum = this.#balances.values().reduce((total, balance) => total + balance, 0n);
    return [...this.#accounts(), `sum ${sum}`].join(", ");
  }

  #open(name: string, deposit: bigint): string {
    if (this.#balances.has(name)) return `error: ${name} already has an account`;
    this.#balances.set(name, deposit);
    return "ok";
  }

  #transfer(from: string, to: string, amount: bigint): string {
    const balance = this.#balances.get(from);
    if (balance === undefined || !this.#balances.has(to)) return "error: no such account";
    if (balance < amount) return `error: ${from} has only ${balance}`;
    this.#balances.set(from, balance - amount);
    this.#balances.set(to, (this.#balances.get(to) ?? 0n) + amount);
    return "ok";
  }

  #accounts(): string[] {
    return [...this.#balances].map(([name, balance]) => `${name} ${balance}`).toSorted();
  }
}

// oxlint-disable-next-line import/no-default-export -- The daemon runs the default export.
export default function createLedger(): Application {
  return new Ledger();
}
