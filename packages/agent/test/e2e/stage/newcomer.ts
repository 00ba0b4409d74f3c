// SPDX-License-Identifier: MPL-2.0
// A home directory, data directory and loopback address for one run of "serai up".

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { unmountBelow } from './mounts.ts';
import { endProcessesOf } from './processes.ts';
import { type Result, runProgram } from './program.ts';

/** A user who has never run Serai on this machine. */
export class Newcomer {
  readonly directory = mkdtempSync(join(tmpdir(), 'serai-new-'));
  readonly data = join(this.directory, 'data');
  readonly address = `127.${randomInt(1, 255)}.${randomInt(0, 255)}.${randomInt(1, 255)}`;
  readonly place = [`-data-dir=${this.data}`, `-bind=${this.address}`];
  /** Also leaves the catalog off, whose ports on 127.0.0.1 only one test file at a time can have. */
  readonly placeWithoutCatalog = [...this.place, '-http-port=14646'];

  constructor(t: TestContext) {
    mkdirSync(join(this.directory, 'home'));
    t.after(async () => {
      await this.serai(['down', `-data-dir=${this.data}`, '-stop-tasks']);
      const left = await endProcessesOf(this.directory);
      unmountBelow(this.directory);
      rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
      assert.deepEqual(left, [], 'processes were left behind');
    });
  }

  serai(args: readonly string[], env: Record<string, string> = {}): Promise<Result> {
    return runProgram(args, {
      env: { HOME: join(this.directory, 'home'), ...env },
      cwd: this.directory,
    });
  }

  async ok(line: string | readonly string[]): Promise<Result> {
    const result = await this.serai(typeof line === 'string' ? line.split(' ') : line);
    assert.equal(result.code, 0, `serai ${String(line)}:\n${result.stdout}${result.stderr}`);
    return result;
  }

  pid(): number {
    return Number(readFileSync(join(this.data, 'serai.pid'), 'utf8').split('\n')[0]);
  }
}
