import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openTarget } from "../../packages/cli/src/archive/open-target.ts";
import type { ArchiveTarget } from "../../packages/cli/src/archive/target.ts";
import { type Testbed, until } from "../etcd/testbed.ts";

export const NO_SEAWEED = "weed is not on the PATH: install seaweedfs from conda-forge";

/** Each has a port for HTTP and one for gRPC. */
const COMPONENTS = ["master", "volume", "filer", "s3"];

/** An S3 server on loopback with the bucket `backups`, and a key that may use only that bucket. */
export class Seaweed {
  readonly variables: Readonly<Record<string, string>>;
  readonly #testbed: Testbed;
  readonly #port: number;

  private constructor(testbed: Testbed) {
    this.#testbed = testbed;
    this.#port = testbed.takePorts(8);
    this.variables = {
      AWS_ACCESS_KEY_ID: "archiver",
      AWS_SECRET_ACCESS_KEY: "only-for-this-proof",
      AWS_ENDPOINT_URL: `http://127.0.0.1:${this.#port + 6}`,
    };
  }

  /** Also exports the `AWS_*` variables in the test's terminal. */
  static async create(testbed: Testbed): Promise<Seaweed> {
    const server = new Seaweed(testbed);
    const { terminal } = testbed;
    const { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey } = server.variables;
    const actions = ["Read:backups", "Write:backups", "List:backups"];
    const identities = [{ name: "archiver", credentials: [{ accessKey, secretKey }], actions }];
    mkdirSync(join(terminal.folder, "weed"));
    writeFileSync(join(terminal.folder, "weed.json"), JSON.stringify({ identities }));
    await terminal.type(`export ${server.assignments}`);
    // SeaweedFS has no flag for these paths, and leaves them behind when it is killed.
    process.once("exit", () => {
      for (const [at, part] of COMPONENTS.entries()) {
        rmSync(`/tmp/seaweedfs-${part}-grpc-${server.#port + 2 * at + 1}.sock`, { force: true });
      }
    });
    await server.start();
    return server;
  }

  /** The variables, for a command line. */
  get assignments(): string {
    return Object.entries(this.variables)
      .map((pair) => pair.join("="))
      .join(" ");
  }

  open(prefix: string): Promise<ArchiveTarget> {
    return openTarget(`s3://backups/${prefix}`, { environment: this.variables, failsFast: true });
  }

  /** Starts the server, and waits until it accepts uploads. */
  async start(): Promise<void> {
    const ports = COMPONENTS.map((part, at) => {
      const port = this.#port + 2 * at;
      return `-${part}.port=${port} -${part}.port.grpc=${port + 1}`;
    });
    await this.#testbed.servers.start(
      "weed",
      `weed server -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false ${ports.join(" ")} \
        -dir=weed -volume.max=50 -master.volumeSizeLimitMB=1024 -filer.localSocket=weed/filer.sock \
        -s3 -s3.config=weed.json -s3.port.iceberg=0 -s3.localSocket=weed/s3.sock`,
    );
    const shell = `timeout 30 weed shell -master=127.0.0.1:${this.#port}.${this.#port + 1}`;
    const target = await this.open("ready");
    await until("SeaweedFS stores an object", async () => {
      try {
        await target.put("object", Buffer.alloc(4096));
        return true;
      } catch (error) {
        if ((error as { failure?: string }).failure === "denied") {
          await this.#testbed.terminal.type(`echo s3.bucket.create -name backups | ${shell}`);
        }
        throw error;
      }
    });
  }

  kill(): Promise<void> {
    return this.#testbed.servers.stop("weed", "SIGKILL");
  }
}
