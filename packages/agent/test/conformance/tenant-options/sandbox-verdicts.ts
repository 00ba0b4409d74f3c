// SPDX-License-Identifier: MPL-2.0
// Verdicts on the options that the exec and java drivers share.

import assert from 'node:assert/strict';
import { rootCapabilities } from '#model';
import type { Launch } from './dry-start.ts';
import { type Attempt, type Config, confined, denied, guarded, rejected, type Verdict } from './verdicts.ts';

/** A path of the host that the sandbox does not mount. */
export const hostPath = '/var/lib/serai/server';

/**
 * Returns an attempt whose value is used only inside the container, as `nobody`, and does not affect how the container
 * is created.
 */
export function inSandbox(config: Config): Attempt<Launch> {
  return confined(config, ({ spec, oci }) => {
    assert.ok(spec.container);
    assert.equal(oci?.process.user.uid, 65_534);
    assert.ok(JSON.stringify([spec.command, spec.args, spec.workDir]).includes(hostPath));
    assert.ok(!JSON.stringify([oci, spec.container]).includes(hostPath));
  });
}

const hostNamespace = (key: string): Verdict<Launch> =>
  guarded(
    denied({ [key]: 'host' }, /allow_host_namespaces = true/, { allow_host_namespaces: true }),
    rejected({ [key]: '/proc/1/ns/pid' }, /must be "private" or "host"/),
  );

export const sandboxVerdicts: Readonly<Record<string, Verdict<Launch>>> = {
  pid_mode: hostNamespace('pid_mode'),
  ipc_mode: hostNamespace('ipc_mode'),
  cap_add: guarded(
    denied({ cap_add: ['sys_admin'] }, /allow_caps/, { allow_caps: ['sys_admin'] }),
    ...[...rootCapabilities, ' CAP_SetUID ', 'all'].map((name) =>
      rejected<Launch>({ cap_add: [name] }, /root-equivalent .*"user.denylist"/),
    ),
  ),
  cap_drop: guarded(
    confined({ cap_drop: ['all'] }, ({ oci }) => assert.deepEqual(oci?.process.capabilities.bounding, [])),
  ),
  work_dir: guarded(inSandbox({ work_dir: hostPath }), rejected({ work_dir: '../..' }, /an absolute path/)),
};
