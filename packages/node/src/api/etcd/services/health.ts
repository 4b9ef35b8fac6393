import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Backend } from "../backend.ts";
import type { Handlers } from "../rpc.ts";

const SERVING = 1;
const NOT_SERVING = 2;
const SERVICE_UNKNOWN = 3;

/**
 * gRPC's health service. As in etcd, it knows only the server as a whole, whose name is empty, and that is
 * `SERVING` with or without a leader. Only a stuck member is not, so that balancers avoid it.
 */
export function healthHandlers({ parts }: Backend): Handlers<"HealthCheck" | "HealthWatch"> {
  const { progress } = parts.service;
  const health = (): { status: number } => ({ status: progress.isStuck ? NOT_SERVING : SERVING });
  return {
    HealthCheck: ({ service }) =>
      service === ""
        ? Promise.resolve(health())
        : Promise.reject(new EtcdError(Code.notFound, "unknown service")),
    HealthWatch: async ({ service }, call, responses) => {
      const send = (): void =>
        responses.send(service === "" ? health() : { status: SERVICE_UNKNOWN });
      send();
      if (service === "") progress.addListener(send);
      await new Promise<void>((resolve) => void call.onEnd(resolve));
      progress.removeListener(send);
    },
  };
}
