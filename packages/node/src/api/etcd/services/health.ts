import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Handlers } from "../rpc.ts";

const SERVING = 1;
const SERVICE_UNKNOWN = 3;

/**
 * gRPC's health service. As in etcd, the only known service name is the empty string, which means
 * the whole server. The server is `SERVING` whenever it accepts calls, with or without a leader.
 */
export const HEALTH_HANDLERS: Handlers<"HealthCheck" | "HealthWatch"> = {
  HealthCheck: ({ service }) =>
    service === ""
      ? Promise.resolve({ status: SERVING })
      : Promise.reject(new EtcdError(Code.notFound, "unknown service")),
  HealthWatch: ({ service }, call, responses) => {
    responses.send({ status: service === "" ? SERVING : SERVICE_UNKNOWN });
    return new Promise((resolve) => void call.onEnd(resolve));
  },
};
