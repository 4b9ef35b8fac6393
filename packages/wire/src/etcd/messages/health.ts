/* gRPC's own health service, which etcd also serves. */
import { messageOf } from "../message.ts";

export const HealthCheckRequest = messageOf("HealthCheckRequest", {
  service: [1, "string"],
});

export const HealthCheckResponse = messageOf("HealthCheckResponse", {
  /** 1 is `SERVING`, and 3 is `SERVICE_UNKNOWN`. */
  status: [1, "uint32"],
});
