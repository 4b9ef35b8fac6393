import { busiestClients } from "@quorate/client/lib";
import type { BusyClient, NodeId } from "@quorate/wire";
import { visibleText } from "@quorate/wire/text";

import type { Printer } from "../output/printer.ts";
import { type ObservedCluster, reachableMembers, sendToNodes } from "../target/observed-cluster.ts";

const SHOWN_MAX = 5;

export interface BusiestClients {
  /** Busiest first, each with the node that it talks to. */
  readonly clients: readonly (BusyClient & { readonly node: NodeId })[];
  /** Why clients may be missing. */
  readonly notes: readonly string[];
}

/** Leaves out rates below one request a second, such as this command's own. */
export async function findBusiestClients(observed: ObservedCluster): Promise<BusiestClients> {
  const clients: BusiestClients["clients"][number][] = [];
  const outcomes = await sendToNodes(observed, reachableMembers(observed), async (client, node) => {
    for (const busy of await busiestClients(client, node.address)) {
      const perSecond = Math.round(busy.perSecond);
      if (busy.perSecond >= 1) clients.push({ ...busy, perSecond, node: node.id });
    }
  });
  const notes = outcomes.flatMap(({ id, error }) => {
    if (error?.code === "permissionDenied") return "Only an admin sees the busiest clients.";
    return error === null ? [] : `The clients of ${id} are unknown: ${error.message}`;
  });
  clients.sort((a, b) => b.perSecond - a.perSecond);
  return { clients: clients.slice(0, SHOWN_MAX), notes: [...new Set(notes)] };
}

export function printBusiestClients(printer: Printer, { clients, notes }: BusiestClients): void {
  for (const note of notes) printer.note(note);
  if (clients.length === 0) return;
  printer.line("The busiest clients of the last seconds:");
  const columns = [
    { heading: "PER SECOND", align: "right" },
    ...["REQUEST", "CLIENT", "USER", "ADDRESS", "NODE"].map((heading) => ({ heading })),
  ] as const;
  const rows = clients.map(({ perSecond, request, name, user, address, node }) =>
    [perSecond.toLocaleString("en-US"), request, name, user ?? "-", address, node].map(visibleText),
  );
  printer.table({ columns, rows }, "readable");
}
