/* Generated changes of users and roles, and the workload of a user whose permissions keep changing. */
import type { EtcdCall } from "../../../packages/node/test/limits/etcd-requests.ts";
import type { Comparison } from "./comparison.ts";
import type { RawClient } from "./raw-client.ts";
import type { Workload } from "./workload.ts";

const CHANGE_LISTS = 120;
const PERMISSION_ROUNDS = 40;
const CALLS_PER_ROUND = 15;
const password = "secret";

export async function compareAccessChanges(
  comparison: Comparison,
  { calls }: Workload,
): Promise<void> {
  for (const call of Array.from({ length: CHANGE_LISTS }, () => calls.accessChanges()).flat()) {
    const { name, user = name, role = name } = call[1] as Record<string, string | undefined>;
    const list = call[0].startsWith("User") ? "UserList" : "RoleList";
    const get: EtcdCall = list === "UserList" ? ["UserGet", { name: user }] : ["RoleGet", { role }];
    if (!comparison.isComparable(call)) continue;
    for (const one of [call, get, [list, {}] as const]) await comparison.call(one);
  }
}

export async function comparePermissions(
  comparison: Comparison,
  workload: Workload,
): Promise<void> {
  const send = async (...calls: EtcdCall[]): Promise<void> => {
    for (const call of calls) await comparison.call(call);
  };
  await send(
    ["UserDelete", { name: "root" }],
    ["UserAdd", { name: "root", password }],
    ["AuthEnable", {}],
    ["RoleAdd", { name: "root" }],
    ["UserGrantRole", { user: "root", role: "root" }],
    ["UserAdd", { name: "worker", password }],
    ["RoleAdd", { name: "work" }],
    ["UserGrantRole", { user: "worker", role: "work" }],
    ["AuthEnable", {}],
    ["Authenticate", { name: "worker", password: "wrong" }],
    ["Authenticate", { name: "worker", password }],
  );
  const clients = [comparison.etcd, ...comparison.members];
  const setTokens = (tokens: readonly string[]): void =>
    clients.forEach((client, at) => (client.token = tokens[at] ?? null));
  const logIn = (name: string): Promise<string[]> =>
    Promise.all(clients.map((client) => fetchToken(comparison, client, name)));
  const [root, worker] = [await logIn("root"), await logIn("worker")];
  for (const tokens of [[], ["wrong.1", "wrong.1"], worker]) {
    setTokens(tokens);
    await send(
      ["Range", { key: Buffer.from("a") }],
      ["UserList", {}],
      ["UserGet", { name: "worker" }],
    );
    await send(["RoleGet", { role: "work" }], ["RoleAdd", { name: "mine" }], ["AuthDisable", {}]);
  }
  for (let round = 0; round < PERMISSION_ROUNDS; round++) {
    setTokens(root);
    if (round % 5 === 0) {
      await send(["RoleDelete", { role: "work" }], ["RoleAdd", { name: "work" }]);
      await send(["UserGrantRole", { user: "worker", role: "work" }]);
    }
    let grant: EtcdCall | undefined;
    while (grant === undefined) {
      const calls = workload.calls.accessChanges();
      grant = calls.find(
        (call) => call[0] === "RoleGrantPermission" && comparison.isComparable(call),
      );
    }
    // See the difference `rolePermissions`: etcd might keep the old type of this range too.
    const { perm } = grant[1] as { perm: object };
    await send(
      ["RoleRevokePermission", { role: "work", ...perm }],
      [grant[0], { name: "work", perm }],
    );
    await workload.run(CALLS_PER_ROUND / 3);
    setTokens(worker);
    await workload.run(CALLS_PER_ROUND, true);
  }
  setTokens(root);
  await send(
    ["UserDelete", { name: "root" }],
    ["RoleDelete", { role: "root" }],
    ["AuthDisable", {}],
  );
}

async function fetchToken(
  comparison: Comparison,
  client: RawClient,
  name: string,
): Promise<string> {
  const reply = await client.sendRequest(
    comparison.encode(["Authenticate", { name, password }], "grpc"),
  );
  const token = /"token":"([^"]+)"/u.exec(reply)?.[1];
  if (token === undefined) throw new Error(`${name} cannot log in: ${reply}`);
  return token;
}
