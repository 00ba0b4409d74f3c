// SPDX-License-Identifier: MPL-2.0
// The java driver: runs a class or JAR file with the host's Java, in a sandbox.

import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { AppError, mustRunProgram } from '#base';
import { type JavaConfig, javaTaskSchema, parseTaskConfig } from '#model';
import type { Mount } from '../contract.ts';
import type { DriverFactory } from '../driver-factory.ts';
import { IsolatedDriver } from '../isolated/isolated-driver.ts';
import { parseIsolationPlugin } from '../isolated/isolation-config.ts';
import { findInPath } from '../supervised/command-path.ts';
import { type JavaVersion, parseJavaVersion } from './java-version.ts';

const name = 'java';
/** Timeout in milliseconds for `java -version`, which usually takes about 200 ms. After it, the command is killed. */
const versionTimeoutMs = 20_000;

interface Java {
  /** Path of the binary with symbolic links resolved. */
  readonly path: string;
  readonly version: JavaVersion;
}

/** The task driver that runs a Java class or JAR file in a sandbox. */
export class JavaDriver extends IsolatedDriver {
  readonly name = name;
  #java: Java | undefined;

  parseConfig(config: Readonly<Record<string, unknown>>): JavaConfig {
    const parsed = parseTaskConfig(javaTaskSchema, config);
    this.checkIsolation(parsed);
    return parsed;
  }

  protected async commandOf(config: unknown): Promise<readonly [string, ...string[]]> {
    const { path } = await this.#find();
    const { class: main, class_path, jar_path, jvm_options, args } = config as JavaConfig;
    return [
      path,
      ...jvm_options,
      ...(class_path === '' ? [] : ['-cp', class_path]),
      ...(jar_path === '' ? [] : ['-jar', jar_path]),
      ...(main === '' ? [] : [main]),
      ...args,
    ];
  }

  protected override async detect(): Promise<Readonly<Record<string, string>>> {
    const attributes = await super.detect();
    const { version } = await this.#find();
    return {
      ...attributes,
      'driver.java.version': version.version,
      'driver.java.runtime': version.runtime,
      'driver.java.vm': version.vm,
    };
  }

  /** Mounts the Java installation if it is outside the default directories, such as in /opt. */
  protected override async ownMounts(): Promise<readonly Mount[]> {
    const home = dirname(dirname((await this.#find()).path));
    return home.startsWith('/usr/') || home === '/'
      ? []
      : [{ source: home, target: home, readOnly: true, propagation: 'private' }];
  }

  /** Finds Java in the agent's PATH. @throws AppError if it is missing or broken */
  async #find(): Promise<Java> {
    const found = await findInPath('java', process.env['PATH']);
    if (found === undefined)
      throw new AppError(
        'not-found',
        `no "java" binary in the PATH of the agent (${process.env['PATH']}): install a Java runtime (apt install default-jre-headless)`,
      );
    const path = await realpath(found);
    if (this.#java?.path === path) return this.#java;
    const run = mustRunProgram(path, ['-version'], { timeoutMs: versionTimeoutMs });
    const { stdout, stderr } = await run.catch((cause: unknown) => {
      throw new AppError('unavailable', `${path} -version failed: ${String(cause).split('\n')[0]}`, {
        cause,
      });
    });
    const version = parseJavaVersion(`${stderr}\n${stdout}`);
    if (!version) throw new AppError('unavailable', `${path} -version printed no version`);
    this.#java = { path, version };
    return this.#java;
  }
}

/** Creates the java driver. */
export const javaDriver: DriverFactory = (config, deps) =>
  new JavaDriver(parseIsolationPlugin(name, config), deps);
