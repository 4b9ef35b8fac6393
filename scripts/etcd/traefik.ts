import * as etcd from "@quorate/wire/etcd";
import { report } from "../deploy/terminal.ts";
import { type ProgramProof, type Testbed, until } from "./testbed.ts";

export const TRAEFIK: ProgramProof = {
  name: "traefik",
  description: "Traefik follows its routes, whichever node dies",
  needs: ["traefik"],
  install: "conda-forge: traefik",
  prove,
};

/** The keys of a route that redirects `/NAME` to `target`, so that it needs no server behind it. */
function routeKeys(name: string, target: string): [key: string, value: string][] {
  const redirect = `traefik/http/middlewares/${name}/redirectRegex`;
  return [
    [`traefik/http/routers/${name}/rule`, `Path(\`/${name}\`)`],
    [`traefik/http/routers/${name}/service`, "noop@internal"],
    [`traefik/http/routers/${name}/middlewares/0`, name],
    [`${redirect}/regex`, "^.+"],
    [`${redirect}/replacement`, target],
  ];
}

async function prove(testbed: Testbed): Promise<void> {
  const cluster = await testbed.startQuorate();
  const address = `127.0.0.1:${testbed.takePorts()}`;
  const waitForRedirect = (name: string, target: string | null): Promise<void> =>
    until(`/${name} leads to ${target ?? "nothing"}`, async () => {
      const response = await fetch(`http://${address}/${name}`, { redirect: "manual" });
      await response.body?.cancel();
      if (target === null) return response.status === 404;
      return response.headers.get("location") === `http://${address}/${target}`;
    });
  const write = async (name: string, target: string, lease: etcd.HexId = null): Promise<void> => {
    const success = routeKeys(name, `http://${address}/${target}`).map(([key, value]) => ({
      requestPut: { key: Buffer.from(key), value: Buffer.from(value), lease },
    }));
    using client = new etcd.EtcdClient((await cluster.leaderFirst())[0] ?? "");
    await client.call("Txn", { success });
  };

  await write("kept", "always");
  // Without the first two flags, Traefik contacts its makers.
  await testbed.servers.start(
    "traefik",
    `traefik --global.checknewversion=false --global.sendanonymoususage=false \
      --entrypoints.web.address=${address} --providers.providersthrottleduration=10ms \
      --providers.etcd.endpoints=${cluster.endpoints.map((url) => new URL(url).host).join(",")}`,
  );
  await waitForRedirect("kept", "always");
  report("ok", "it loads the routes that were there before it");

  // Traefik picks one node for its watch, so each has to die once.
  for (const id of ["n1", "n2", "n3"]) {
    await cluster.elect(id);
    await cluster.killLeader();
    await write("moving", `without-${id}`);
    await waitForRedirect("moving", `without-${id}`);
    await cluster.restart();
  }
  await waitForRedirect("kept", "always");
  report("ok", "it follows a change after each of the three nodes was killed as the leader");

  using client = new etcd.EtcdClient(cluster.endpoints[0] ?? "");
  const { id } = await client.call("LeaseGrant", { ttl: 600 });
  await write("leased", "here", id);
  await waitForRedirect("leased", "here");
  await client.call("LeaseRevoke", { id });
  await waitForRedirect("leased", null);
  await cluster.quorate("del traefik/http/routers/moving/ --prefix");
  await waitForRedirect("moving", null);
  report("ok", "a route goes with its lease, and another when Quorate's own command deletes it");
}
