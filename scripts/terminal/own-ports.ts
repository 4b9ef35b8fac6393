import {
  firstTakenPort,
  consecutivePorts,
} from "../../packages/cli/src/local-cluster/processes/ports.ts";

/**
 * Exits unless these ports are free. A run whose own servers failed to start would otherwise send its
 * load to the user's cluster there.
 */
export async function requireFreePorts(basePort: number, count: number): Promise<void> {
  const taken = await firstTakenPort("127.0.0.1", consecutivePorts(basePort, count));
  if (taken === null) return;
  process.stderr.write(
    `error: port ${taken} is in use\n  try:  pass --base-port with the first of ${count} free ports\n`,
  );
  process.exit(2);
}
