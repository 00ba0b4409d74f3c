// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isTyped } from './typed-command.ts';

/** Each process is followed by its parent. `*` marks the leader of a terminal's foreground group. */
const chains = {
  '*serai < -bash': true,
  '*serai < bash --rcfile x': true,
  '*serai < sudo serai < *sudo serai < bash': true,
  'serai < sh -c serai < *npm exec serai < bash': true,
  'serai < */bin/sh ./deploy.sh': false,
  '*serai < bash -m deploy.sh': false,
  'serai < *sh -c serai; serai': false,
  'serai < sh -c serai < *make': false,
  'serai < sh -c serai < *npm run deploy': false,
  '*serai < sudo serai < sudo serai < *python3 deploy.py': false,
};

for (const [chain, expected] of Object.entries(chains))
  test(`${chain} is ${expected ? 'typed' : 'a script'}`, () => {
    const processes = chain
      .split(' < ')
      .map((each) => ({ commandLine: each.replace('*', ''), leadsForeground: each.startsWith('*') }));
    assert.equal(isTyped(processes), expected);
  });

test('it is unknown on Windows, and behind ssh -t or docker exec -t', () => {
  const remote = ['serai', 'sshd: ann@pts/0'].map((commandLine, at) => ({
    commandLine,
    leadsForeground: at === 0,
  }));
  assert.deepEqual(
    [isTyped([]), isTyped(remote), isTyped(remote.slice(0, 1))],
    [undefined, undefined, undefined],
  );
});
