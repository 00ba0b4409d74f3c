// SPDX-License-Identifier: MPL-2.0
// A machine with Docker whose /var/lib and home directory go into an archive, or come from one.

import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { startOn } from '../../e2e/machines/stage/ingress.ts';
import { type Lifetime, lanOf } from '../../e2e/machines/stage/lan.ts';
import type { MachineUser } from '../../e2e/machines/stage/machine-user.ts';
import { holds } from '../../e2e/machines/stage/mesh.ts';
import { root, waitTimeoutMs } from '../../e2e/stage/program.ts';
import { withShipped } from '../../e2e/stage/shipped.ts';
import { makeRoot, removeCgroups } from '../../integration/docker/docker-box.ts';
import { oldProgram, type ReleasedVersion } from '../old-program.ts';

/** The address of the machine, which the archives' certificates and allocations have. */
export const address = '10.77.0.1';

/** Docker's `runc`, which adds BusyBox to each container. Pushed images can then be almost empty, and archives small. */
const runcWith = (busyboxRoot: string): string => `#!/bin/sh -e
for each; do
  if [ "$previous" = --bundle ]; then cp -an ${busyboxRoot}/. "$(jq -r .root.path "$each/config.json")" || true; fi
  previous=$each
done
PATH=\${PATH#*:} exec runc "$@"
`;

/** Paths that stay out of an archive, because they are large and no release needs them. */
const omitted = [
  'var/lib/docker',
  'var/lib/containerd',
  'var/lib/cni',
  'root/.cache',
  'root/.docker',
  'restic/cache',
];

export class ArchivedMachine {
  /** The directory of the `serai` that scripts run. */
  #installation: string = root;
  readonly #user: MachineUser;

  private constructor(user: MachineUser) {
    this.#user = user;
  }

  /** Boots an empty machine, or one with the contents of an archive. `paths` selects a part of those. */
  static async boot(t: Lifetime, archive?: string, paths: readonly string[] = []): Promise<ArchivedMachine> {
    const lan = await lanOf(t);
    const cgroup = basename(lan.directory);
    t.after(() => removeCgroups(cgroup));
    const user = await lan.bootUser('old', address);
    const { home } = user;
    for (const path of ['root', 'var/lib/docker', 'bin']) mkdirSync(join(home, path), { recursive: true });
    if (archive) execFileSync('tar', ['xzf', archive, '--numeric-owner', '-C', home, ...paths]);
    makeRoot(join(home, 'busybox'));
    writeFileSync(join(home, 'bin/runc'), runcWith(join(home, 'busybox')), { mode: 0o755 });

    const machine = new ArchivedMachine(user);
    await machine.#run(`mount --bind ${home}/var/lib /var/lib
      for each in /run /var/lib/docker; do mount -t tmpfs -o mode=755 tmpfs $each; done
      cat /proc/sys/kernel/random/uuid >/run/boot_id; mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
      mkdir /run/root; mount --bind ${home}/root /run/root`);
    const off = ['iptables', 'ip6tables', 'ip-masq', 'ip-forward'].map((name) => `--${name}=false`);
    const dockerd = `dockerd --cgroup-parent=/${cgroup} ${off.join(' ')} >${home}/dockerd.log 2>&1`;
    startOn(user, ['sh', '-c', `PATH=${home}/bin:$PATH XDG_RUNTIME_DIR=/run exec ${dockerd}`]);
    await holds('Docker responds', () =>
      machine.#run(`docker version || { tail ${home}/dockerd.log; false; }`),
    );
    // The container keeps the image from being garbage collected.
    await machine.#run('tar -c -T /dev/null | docker import - empty:1; docker create empty:1 true');
    return machine;
  }

  /** Makes scripts run a release, from a path that is gone when the archive is opened. */
  async install(release: ReleasedVersion): Promise<void> {
    this.#installation = `/run/serai-${release}`;
    await this.#run(
      `mkdir ${this.#installation}; mount --bind ${dirname(oldProgram(release))} ${this.#installation}`,
    );
  }

  /** Runs shell commands in the home directory, and returns their output. Rejects if one fails. */
  shell(script: string): Promise<string> {
    const token = 'export CONSUL_HTTP_TOKEN="$(cat .config/serai/token 2>/dev/null)"';
    return this.#run(`cd; exec </dev/null; ${token}\n${script}`);
  }

  #run(script: string): Promise<string> {
    const [command = '', ...enter] = this.#user.machine.enter();
    const args = [...enter, 'unshare', '--uts', 'sh', '-ec', `hostname old; ${script}`];
    const PATH = `${this.#installation}:${withShipped('/usr/sbin:/usr/bin:/sbin:/bin')}`;
    const env = { PATH, HOME: '/run/root', SERAI_TEST_NO_DISK_ALERTS: '1' };
    return new Promise((resolve, reject) => {
      execFile(command, args, { env, timeout: 4 * waitTimeoutMs }, (error, stdout, stderr) =>
        error ? reject(new Error(`${script}\n${stdout}${stderr}`)) : resolve(stdout),
      );
    });
  }

  /** Runs a scenario, and adds the end of the agent's log to its error. */
  async withLog(scenario: () => Promise<void>): Promise<void> {
    await scenario().catch(async (cause: unknown) => {
      const log = await this.#run('tail -n 60 /var/lib/serai/log/*.log || true');
      throw new Error(`${cause}\n${log}`, { cause });
    });
  }

  /** Cuts the power, so that the allocations are stored as running, and writes the archive. */
  async pack(archive: string): Promise<void> {
    await this.#user.machine.off();
    const exclusions = omitted.map((path) => `--exclude=${path}`);
    const options = [
      '--numeric-owner',
      '--sparse',
      '--sort=name',
      '--warning=no-file-ignored',
      '-I',
      'gzip -9',
    ];
    execFileSync('tar', ['cf', archive, ...options, ...exclusions, '-C', this.#user.home, 'root', 'var/lib']);
  }
}
