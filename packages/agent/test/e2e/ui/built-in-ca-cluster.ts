// SPDX-License-Identifier: MPL-2.0
// A cluster with a built-in CA, for the web UI tests.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { runProgram } from '../stage/program.ts';
import type { Stage } from '../stage/stage.ts';

/** A cluster created by `serai up`. Disposing it shuts it down. */
export interface BuiltInCaCluster extends AsyncDisposable {
  /** A one-time sign-in link to the web UI. */
  readonly link: string;
}

/** Runs `serai up` to create a cluster with a built-in CA and a browser port. */
export async function startBuiltInCaCluster(stage: Stage): Promise<BuiltInCaCluster> {
  const home = join(stage.directory, 'own');
  mkdirSync(home);
  const data = `-data-dir=${join(home, 'data')}`;
  const run = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await runProgram(args, { env: { HOME: home }, cwd: home });
    if (code !== 0) throw new Error(`serai ${args.join(' ')}:\n${stdout}${stderr}`);
    return stdout;
  };
  const end = async (): Promise<void> => void (await run('down', data, '-stop-tasks'));
  try {
    // Another HTTP port leaves the catalog off, whose ports on 127.0.0.1 only one test file at a time can have.
    await run('up', data, `-bind=${stage.address()}`, '-http-port=5646', '-ui-port=4649');
    const said = await run('ui', '-authenticate', '-show-url');
    const link = /https:\S+/.exec(said)?.[0];
    if (link === undefined) throw new Error(`no address in: ${said}`);
    return { link, [Symbol.asyncDispose]: end };
  } catch (error) {
    await end();
    throw error;
  }
}
