import { changeAccessAndPrint, readAccess } from "../../access/access-requests.ts";
import { resolveTarget } from "../../target/resolve-target.ts";
import { jsonCount } from "../../output/json.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";

const EXAMPLES = `
A cluster from \`quorate new\` or \`quorate up --secure\` has authentication from the start.
On any other, run \`quorate secure\` and add the users first. The cluster key always has access.

Examples:
  quorate auth status
  quorate auth enable
  quorate auth ca > ca.pem     what a user with a password needs to verify the nodes
  quorate auth pem shop-pem --credentials shop.creds     files for etcdctl and other TLS clients
`;

async function printStatus(context: CommandContext): Promise<void> {
  const { isAuthEnabled, isTlsRequired, accessRevision } = await readAccess(context);
  const { printer } = context;
  printer.line(`Authentication Status: ${isAuthEnabled}\nAuthRevision: ${accessRevision}`);
  printer.line(`TLS required: ${isTlsRequired}`);
  printer.printJsonDocument("AuthStatus", {
    isAuthEnabled,
    isTlsRequired,
    accessRevision: jsonCount(accessRevision),
  });
}

async function printCaCertificate(context: CommandContext): Promise<void> {
  const { requireClusterKey } = await import("../../access/new-credentials.ts");
  const { id, certificate } = requireClusterKey(resolveTarget(context)).signer;
  if (context.printer.format !== "json") context.printer.bytes(certificate);
  context.printer.printJsonDocument("Authority", { id, certificate });
}

export function addAuthCommand({ program, runAction }: CommandLine): void {
  const auth = program
    .command("auth")
    .summary("turn authentication on or off")
    .description("With authentication, every request needs a user whose roles allow it.")
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  auth
    .command("status")
    .summary("show whether authentication and TLS are required")
    .action(() => runAction(printStatus));
  for (const [name, kind, summary, message] of [
    ["enable", "enableAuth", "refuse every request without permission", "Authentication Enabled"],
    ["disable", "disableAuth", "let every client do everything", "Authentication Disabled"],
  ] as const) {
    auth
      .command(name)
      .summary(summary)
      .action(() => runAction((context) => changeAccessAndPrint(context, [{ kind }], message)));
  }
  auth
    .command("ca")
    .summary("print the cluster's CA certificate, which is not secret")
    .action(() => runAction(printCaCertificate));
  auth
    .command("pem")
    .summary("write the credentials as PEM files, for etcd's clients")
    .argument("<folder>", "gets ca.pem, cert.pem and key.pem")
    .action((folder: string) =>
      runAction(async (context) => {
        const { writePemFiles } = await import("../../access/pem-files.ts");
        writePemFiles(context, folder);
      }),
    );
}
