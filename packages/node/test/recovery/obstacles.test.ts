import assert from "node:assert/strict";
import { test } from "node:test";
import { type RecoveryPlan, refuseOldRelease } from "@quorate/wire";
import { ConnectionError } from "@quorate/wire/net";
import { initCluster } from "@quorate/wire/founding";
import { applyRecovery, cancelRecovery, planRecovery } from "@quorate/wire/recovery";
import type { SealedData } from "../../src/storage/directory/seal.ts";
import { damaged } from "../../src/storage/index.ts";
import { operate, type Operator, replyTo } from "./operator.ts";

type Options = Partial<Parameters<typeof applyRecovery>[0]>;

interface RecoveryFixture extends Operator {
  readonly plan: RecoveryPlan;
  readonly apply: (options?: Options) => Promise<unknown>;
  /** Seals n1, and returns what it has set aside. */
  readonly seal: () => Promise<SealedData>;
}

const SEAL = { type: "Recover", requestId: 1, step: "seal", plan: null } as const;
const UNSEAL = { ...SEAL, step: "unseal" } as const;

/** Tests a cluster that has lost the second half of its members. */
function recoveryTest(
  title: string,
  script: (scene: RecoveryFixture) => Promise<void>,
  size = 2,
): void {
  test(`recovery: ${title}`, () =>
    operate(size, async (operator) => {
      const { site, target, host, sleep } = operator;
      await initCluster(target);
      await sleep(500);
      for (const lost of site.hosts.slice(size / 2)) lost.crash();
      const { plan } = await planRecovery(target);
      const planned = {
        ...target,
        timeoutMs: 2000,
        planId: plan.id,
        lost: plan.lost,
        wallMs: () => 1.9e12,
      };
      const seal = async (): Promise<SealedData> => {
        await replyTo(target, host(1).address, { ...SEAL, plan });
        await sleep(100);
        return host(1).volume.sealedData ?? assert.fail("not sealed");
      };
      await script({
        ...operator,
        plan,
        seal,
        apply: (options) => applyRecovery({ ...planned, ...options }),
      });
    }));
}

function during(step: string, fault: () => unknown): Options {
  return { onProgress: (progress) => void (progress.step === step && fault()) };
}

recoveryTest(
  "a quorum recovery with a wrong plan id or a wrong list of lost members is rejected before any node is changed",
  async ({ apply, host }) => {
    await assert.rejects(apply({ planId: "0" }), { code: "moved", message: /is not the plan/u });
    await assert.rejects(apply({ lost: [] }), { code: "moved", why: ["they are: n2"] });
    assert.equal(host(1).volume.sealedData, null);
  },
);

recoveryTest(
  "a quorum recovery treats a node with an empty data directory as a lost member",
  async ({ target, host, sleep }) => {
    host(2).swapDisk();
    host(2).start();
    await sleep(100);
    assert.match((await planRecovery(target)).lost[0]?.why ?? "", /has no data/u);
  },
);

recoveryTest(
  "planning a quorum recovery fails if a node runs an older release, instead of counting that node as lost",
  async ({ target }) => {
    const dial: typeof target.dialer.dial = (options) => {
      const dialing = target.dialer.dial(options);
      const connected = dialing.connected.then((connection) => {
        connection.close();
        const refusal = refuseOldRelease({ ...connection.remoteHello, softwareVersion: "0.7.0" });
        assert.ok(refusal !== null);
        throw new ConnectionError("helloRefused", options.address, {
          message: refusal.message,
          refusal,
        });
      });
      return { ...dialing, connected };
    };
    await assert.rejects(planRecovery({ ...target, dialer: { dial } }), { code: "denied" });
  },
);

for (const [step, message] of [
  ["sealing", /n2 has not confirmed/u],
  ["verifying", /not every node is reachable/u],
] as const) {
  recoveryTest(
    `a quorum recovery cannot continue without a node that crashed in the '${step}' step`,
    async ({ apply, host }) => {
      await assert.rejects(apply(during(step, () => host(2).crash())), {
        code: "unreachable",
        message,
      });
      await assert.rejects(apply(), { code: "unreachable", message: /cannot go on without n2/u });
      host(2).start();
      await apply({ timeoutMs: 10_000 });
    },
    4,
  );
}

recoveryTest(
  "quorum recovery fails with a 'denied' error if a surviving node rejects a handshake midway through the recovery",
  async ({ apply, target }) => {
    const hello = { ...target.hello };
    const fault = during("verifying", () => (hello.clusterId = "other"));
    await assert.rejects(apply({ hello, ...fault }), { code: "denied" });
  },
);

const DISK_FAULTS: readonly (readonly [string, Partial<SealedData>, object])[] = [
  ["hangs", { read: () => new Promise(() => undefined) }, { why: ["it has made no progress"] }],
  [
    "fails",
    { read: () => Promise.reject(new Error("EIO")) },
    { code: "refused", message: "n1 cannot copy its data: EIO" },
  ],
  [
    "loses the copy",
    { readCopy: () => Promise.resolve(Buffer.of()) },
    { why: ["its copy is gone"] },
  ],
  [
    "damages the copy",
    { readCopy: () => Promise.resolve(Buffer.of(0)) },
    { code: "refused", message: /is unusable/u },
  ],
];

for (const [what, fault, error] of DISK_FAULTS) {
  recoveryTest(
    `a quorum recovery can still be cancelled if the source node's disk ${what}`,
    async ({ apply, seal, target }) => {
      Object.assign(await seal(), fault);
      await assert.rejects(apply(), error);
      assert.deepEqual(await cancelRecovery(target), ["n1"]);
    },
  );
}

recoveryTest(
  "cancelling a quorum recovery fails if no surviving node confirms the cancellation",
  async ({ site, seal, target }) => {
    await seal();
    site.onNonMemberWrite = (host) => host.crash();
    await assert.rejects(cancelRecovery(target), /is not a member again yet/u);
    await assert.rejects(cancelRecovery(target), /no node .* is reachable/u);
  },
);

recoveryTest(
  "quorum recovery: a node refuses a new recovery plan if the node is not listed as a survivor or cannot save the plan",
  async ({ seal, plan, target, host }) => {
    const kept = await seal();
    kept.reseal = () => {
      throw damaged("the seal", "EIO");
    };
    const survivors = plan.survivors.map((one) => ({ ...one, incarnation: "other" }));
    const id = "0".repeat(12);
    for (const [other, reply] of [
      [null, /^invalid: a seal needs a plan/u],
      [{ ...plan, id, survivors }, /^conflict: n1 is not a survivor/u],
      [{ ...plan, id }, /^conflict: the seal is damaged/u],
    ] as const) {
      assert.match(await replyTo(target, host(1).address, { ...SEAL, plan: other }), reply);
    }
  },
);

recoveryTest(
  "a node rejects recovery requests while it shuts down after a cancelled quorum recovery",
  async ({ seal, plan, target, host }) => {
    await seal();
    assert.match(
      await replyTo(target, host(1).address, { ...UNSEAL, requestId: 2 }, { ...SEAL, plan }),
      /^stopping/u,
    );
  },
);

recoveryTest(
  "a node refuses to cancel a quorum recovery once it has agreed to bootstrap the new cluster",
  async ({ apply, target, host }) => {
    await assert.rejects(
      apply(during("founding", () => assert.fail("interrupted"))),
      /interrupted/u,
    );
    assert.match(
      await replyTo(target, host(1).address, UNSEAL),
      /^conflict: n1 may already have created/u,
    );
  },
);

recoveryTest(
  "a node refuses to cancel a quorum recovery if it cannot persist the cancellation",
  async ({ seal, target }) => {
    (await seal()).unseal = () => {
      throw damaged("the seal", "EIO");
    };
    await assert.rejects(cancelRecovery(target), { code: "refused", message: /seal is damaged/u });
  },
);

recoveryTest(
  "a recovery can be cancelled beside a node that has begun to restore, once the others are a quorum",
  async ({ apply, target, host, sleep }) => {
    await assert.rejects(
      apply(during("founding", () => assert.fail("interrupted"))),
      /interrupted/u,
    );
    host(2).start();
    await sleep(500);
    const { plan } = await planRecovery(target);
    await replyTo(target, host(2).address, { ...SEAL, plan });
    await sleep(500);
    await assert.rejects(cancelRecovery(target), { code: "reserved" });
    host(3).start();
    await sleep(500);
    await assert.rejects(planRecovery(target), { code: "sealedQuorum" });
    const stranded: string[] = [];
    assert.deepEqual(await cancelRecovery(target, (id) => stranded.push(id)), ["n2"]);
    assert.deepEqual(stranded, ["n1"]);
    await sleep(2000);
    assert.ok(host(2).isLeader || host(3).isLeader);
    assert.deepEqual(await cancelRecovery(target), []);
  },
  3,
);
