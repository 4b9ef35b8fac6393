import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";

import { REAL_NOW_MS } from "@quorate/testkit/outside-ca";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { ConfigError } from "../../src/config/config-error.ts";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import type { TlsConfig, TlsMaterial } from "../../src/security/tls-material.ts";
import { checkTlsMaterial, openTlsMaterial } from "../../src/security/tls-material.ts";

/** The TLS files of node n1 of cluster prod, with clocks that only the test moves. */
export class WatchedFiles {
  readonly folder: string;
  readonly config: TlsConfig;
  readonly warned: string[] = [];
  wallMs = REAL_NOW_MS;
  monotonicMs = 0;
  changes = 0;
  /** The pending poll. */
  timer: (() => void) | null = null;
  readonly #test: TestContext;
  #onTimer = (): void => undefined;

  /** `files` has the text of the file of each setting, which is also the file's name. */
  constructor(test: TestContext, files: Readonly<Record<string, string>>, more = {}) {
    this.#test = test;
    this.folder = temporaryFolder(test);
    for (const [setting, text] of Object.entries(files)) this.write(setting, text);
    this.config = parseNodeConfig({
      name: "n1",
      "data-dir": this.folder,
      "cluster-id": "prod",
      insecure: true,
      "initial-cluster": "n1=a.example:7001",
      ...Object.fromEntries(Object.keys(files).map((setting) => [setting, this.path(setting)])),
      ...more,
    });
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Writes in place, as editors and scp do. */
  write(name: string, text: string | Uint8Array): void {
    writeFileSync(this.path(name), text, { mode: 0o600 });
  }

  async open(): Promise<TlsMaterial> {
    const ignore = (): void => undefined;
    const warn = (...args: unknown[]): void => void this.warned.push(String(args[1]));
    const after = (_: number, fn: () => void): { cancel(): void } => {
      this.timer = fn;
      this.#onTimer();
      return { cancel: () => (this.timer = null) };
    };
    const material = await openTlsMaterial(this.config, {
      clock: { nowMs: () => this.monotonicMs, after },
      log: { debug: ignore, info: ignore, warn },
      wallMs: () => this.wallMs,
    });
    assert.ok(material !== null);
    material.onChange(() => (this.changes += 1));
    this.#test.after(() => material.close());
    return material;
  }

  /** Lets polls run to their end. A change is taken at the second. */
  async poll(count = 2): Promise<void> {
    for (let done = 0; done < count; done += 1) {
      await new Promise<void>((resolve) => {
        this.#onTimer = resolve;
        this.timer?.();
      });
    }
  }

  /** The start and the check must fail alike, naming the setting's file and quoting no PEM. */
  async assertRefused(setting: string, problem: RegExp): Promise<void> {
    for (const attempt of [() => this.open(), () => checkTlsMaterial(this.config, this.wallMs)]) {
      await assert.rejects(attempt, (error) => {
        assert.ok(error instanceof ConfigError, String(error));
        const [fault] = error.faults;
        assert.equal(fault?.key, setting, error.message);
        assert.ok(fault.problem.startsWith(`${this.path(setting)} `), fault.problem);
        assert.match(fault.problem, problem);
        assert.doesNotMatch(JSON.stringify(error.faults), /MI[GI][A-Za-z\d+/]{20}/u);
        return true;
      });
    }
  }
}
