// SPDX-License-Identifier: MPL-2.0
// The agents of the other tests find the versions of etcd and restic that the packages contain.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newestPrograms, pinnedVersion } from '../../../../scripts/package/go-programs.ts';
import { runProgram } from './stage/program.ts';
import { withoutShipped } from './stage/shipped.ts';

for (const program of Object.values(newestPrograms))
  test(`the tests run the ${program.name} that the packages contain`, { skip: withoutShipped }, async () => {
    const { stdout } = await runProgram([program.versionArgument], { program: program.name, env: {} });
    assert.equal(/\d+\.\d+\.\d+/.exec(stdout)?.[0], pinnedVersion(program));
  });
