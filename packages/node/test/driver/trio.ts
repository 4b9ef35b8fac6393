import assert from "node:assert/strict";
import type { NodeId, RaftMessage } from "@quorate/wire";
import type { CreateCore } from "../../src/driver/raft-driver.ts";
import { Bench } from "./driver-bench.ts";

export const IDS = ["n1", "n2", "n3"] as const;

/** Three drivers in step, a millisecond at a time. Messages and syncs take that long. */
export class Trio {
  /** Every message, sync and outcome, with its time. */
  readonly history: string[] = [];
  readonly nodes = new Map<NodeId, Bench>();
  readonly cutOff = new Set<NodeId>();
  readonly stalledDisks = new Set<NodeId>();
  nowMs = 0;

  constructor(createCore?: CreateCore) {
    for (const nodeId of IDS) {
      this.nodes.set(nodeId, new Bench(IDS, undefined, { nodeId, createCore }));
    }
  }

  get leader(): Bench {
    const leader = [...this.nodes.values()].find(({ driver }) => driver.live.role === "leader");
    assert.ok(leader !== undefined, "no node leads");
    return leader;
  }

  note(what: unknown): void {
    this.history.push(`${this.nowMs} ${JSON.stringify(what)}`);
  }

  runFor(durationMs: number): void {
    for (let passed = 0; passed < durationMs; passed++) {
      // Inputs come between two whole milliseconds, and so never at the instant of a tick.
      for (const node of this.nodes.values()) node.runFor(this.nowMs === 0 ? 0.5 : 1);
      this.nowMs += 1;
      for (const [id, node] of this.nodes) {
        for (const { to, message } of node.transport.sent.splice(0)) this.#carry(id, to, message);
        if (node.storage.inFlight === 0 || this.stalledDisks.has(id)) continue;
        this.note([id, "synced"]);
        node.storage.finish();
      }
    }
  }

  #carry(from: NodeId, to: NodeId, message: RaftMessage): void {
    this.note([from, to, message]);
    if (!this.cutOff.has(from) && !this.cutOff.has(to)) this.nodes.get(to)?.receive(from, message);
  }
}
