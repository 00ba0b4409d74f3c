// SPDX-License-Identifier: MPL-2.0
// The podman driver's options, followed as far as the request that creates the container. What a real Podman does with
// it is tested by `npm run conformance podman`.

import assert from 'node:assert/strict';
import { make, Resources } from '@serai/api';
import { AppError } from '#base';
import { deniedPrivilegeRequest, parsePodmanTaskConfig, podmanTaskSchema, privilegeRequests } from '#model';
import { checkDockerPermissions } from '../../../src/drivers/docker/config/permissions.ts';
import { containerMounts } from '../../../src/drivers/docker/container/mounts.ts';
import { podmanContainerSpec } from '../../../src/drivers/podman/container-spec.ts';
import {
  parsePodmanPlugin,
  podmanAllowances,
  podmanAsDockerPlugin,
  podmanSockets,
} from '../../../src/drivers/podman/plugin-config.ts';
import { translatePodmanTask } from '../../../src/drivers/podman/podman-task.ts';
import { containerTask } from './docker.table.ts';
import { type Config, confined, denied, guarded, harmless, type OptionTable, rejected } from './verdicts.ts';

/** The body of the create request. */
type Spec = Readonly<Record<string, unknown>>;

function start(config: Config, client: Parameters<typeof translatePodmanTask>[1]): Spec {
  const task = translatePodmanTask({ ...containerTask, config: parsePodmanTaskConfig(config) }, client);
  const plugin = podmanAsDockerPlugin(client.plugin);
  checkDockerPermissions({ config: task.config, plugin, task });
  const { binds } = containerMounts(task.config, { task, plugin });
  const host = { coreMhz: 2000, netns: undefined, isRootless: false, dnsServers: [] };
  return podmanContainerSpec({ task, plugin, binds, image: 'id', imageName: 'app:1', ...host });
}

/** Starts the task, and asserts that placement denies it exactly when the driver does. */
function run(given: Config, settings: Config): Spec {
  const config = { image: 'app:1', ...given };
  const plugin = parsePodmanPlugin(settings);
  const sockets = [...podmanSockets(plugin, 0).keys()];
  const requests = privilegeRequests({
    Driver: 'podman',
    Name: containerTask.taskName,
    Config: config,
    Resources: make(Resources, { MemoryMB: 100 }),
  });
  // The node's settings for Docker tasks must not apply to Podman tasks.
  const docker = { 'driver.docker.privileged.enabled': 'true', 'driver.docker.volumes.enabled': 'true' };
  const denial = deniedPrivilegeRequest(requests, {
    Attributes: { ...docker, ...podmanAllowances(plugin, sockets) },
  });
  let spec: Spec;
  try {
    spec = start(config, { plugin, sockets });
  } catch (error) {
    const { code, message } = AppError.from(error);
    if (code === 'denied') assert.match(message, /of plugin "podman"/);
    // Only the client knows a value with `${`, and whether another task can replace a shared path.
    if (code === 'denied' && !/other tasks of the group|\$\{/.test(message))
      assert.ok(denial, `placement allows ${JSON.stringify(given)}`);
    throw error;
  }
  assert.equal(denial?.description, undefined);
  return spec;
}

const needsPrivileged = (config: Config) =>
  denied<Spec>(config, /allow_privileged = true/, { allow_privileged: true });
const needsVolumes = (config: Config) =>
  denied<Spec>(config, /volumes \{ enabled = true \}/, { volumes: { enabled: true } });
const needsNetwork = (config: Config, name: string) =>
  denied<Spec>(config, /allow_networks = /, { allow_networks: [name] });
const needsJournald = (options: Config) =>
  denied<Spec>({ logging: { driver: 'journald', options } }, /allow_log_drivers = /, {
    allow_log_drivers: ['journald'],
  });
const needsSwap = (memory_swap: string) =>
  denied<Spec>({ memory_swap }, /allow_swap = true/, { allow_swap: true });
const yields = (config: Config, key: string, expected: unknown) =>
  confined<Spec>(config, (spec) => assert.deepEqual(spec[key], expected));
const withinMemory = (config: Config) =>
  confined<Spec>(config, (spec) => {
    const {
      limit,
      swap,
      reservation = 0,
    } = (spec['resource_limits'] as { memory: Record<string, number> }).memory;
    assert.deepEqual([limit, swap, reservation <= 100 << 20], [100 << 20, 100 << 20, true]);
  });
const address = (key: string, value: string) =>
  guarded(
    needsNetwork({ [key]: value }, 'bridge'),
    needsNetwork({ [key]: value, network_mode: 'podman' }, 'bridge'),
  );

const inContainer = harmless<Spec>('applies only to processes and files inside the container');
const ownLogin = harmless<Spec>(
  "the job's own credentials; images pulled with them stay private to its namespace",
);
const ownPull = harmless<Spec>("only changes when and how the task's own image is pulled");
const lowersCpu = harmless<Spec>('can only restrict the CPU time that the container gets');

export const table: OptionTable<Spec> = {
  schema: podmanTaskSchema.fields,
  run,
  verdicts: {
    image: guarded(
      needsVolumes({ image: 'oci-archive:/var/backups/image.tar' }),
      needsVolumes({ image: 'docker-archive:///var/backups/image.tar' }),
      rejected(
        { image: 'oci-archive:local/../../../b/web/local/image.tar' },
        /must be in the task's local directory/,
      ),
      rejected({ image: 'docker-archive:image.tar' }, /must be in the task's local directory/),
      rejected({ image: 'containers-storage:private' }, /"image" must be like/),
      rejected({ image: 'docker://dir:/etc' }, /"image" must be like/),
    ),
    'auth.username': ownLogin,
    'auth.password': ownLogin,
    'auth.tls_verify': guarded(
      denied({ image: 'r.example:5000/app:1', auth: { tls_verify: false } }, /allow_insecure_registries/, {
        allow_insecure_registries: ['r.example:5000'],
      }),
    ),
    auth_soft_fail: ownPull,
    force_pull: ownPull,
    image_pull_timeout: ownPull,
    socket: guarded(
      denied({ socket: 'root' }, /the Podman socket "root"/, {
        socket: [{ name: 'root', socket_path: '/nonexistent' }],
      }),
      rejected({ socket: 'unix:///nonexistent' }, /the Podman socket/),
    ),

    command: guarded(yields({ command: '/sbin/init' }, 'systemd', 'false')),
    args: inContainer,
    entrypoint: inContainer,
    working_dir: inContainer,
    init: inContainer,
    init_path: guarded(
      needsVolumes({ init: true, init_path: '/etc/shadow' }),
      yields({ init_path: '/etc/shadow' }, 'init_path', ''),
    ),
    tty: inContainer,
    hostname: inContainer,
    readonly_rootfs: inContainer,

    privileged: guarded(needsPrivileged({ privileged: true })),
    cap_add: guarded(
      denied({ cap_add: ['SYS_ADMIN'] }, /"allow_caps"/, { allow_caps: ['sys_admin'] }),
      denied({ cap_add: ['all'] }, /"allow_caps"/, { allow_caps: ['all'] }),
    ),
    cap_drop: guarded(yields({ cap_drop: ['all'] }, 'cap_add', [])),
    security_opt: guarded(
      needsPrivileged({ security_opt: ['seccomp=unconfined'] }),
      needsPrivileged({ security_opt: ['unmask=ALL'] }),
      rejected({ security_opt: ['no-new-privileges,seccomp=unconfined'] }, /"security_opt" must be/),
    ),
    apparmor_profile: guarded(
      needsPrivileged({ apparmor_profile: 'unconfined' }),
      needsPrivileged({ apparmor_profile: '${unset}' }),
    ),
    selinux_opts: guarded(needsPrivileged({ selinux_opts: ['disable'] })),
    ipc_mode: guarded(
      needsPrivileged({ ipc_mode: 'host' }),
      needsPrivileged({ ipc_mode: 'container:other' }),
    ),
    userns: guarded(
      needsPrivileged({ userns: 'host' }),
      needsPrivileged({ userns: 'ns:/proc/1/ns/user' }),
      needsPrivileged({ userns: 'container:other' }),
      needsPrivileged({ userns: 'auto:size=2000000000' }),
      rejected({ userns: 'auto:uidmapping=0:0:1' }, /"userns" must be like/),
      yields({ userns: 'keep-id:uid=200' }, 'userns', { nsmode: 'keep-id', value: 'uid=200' }),
    ),
    sysctl: guarded(
      denied({ sysctl: { 'kernel.core_pattern': '1' } }, /allow_sysctls = /, {
        allow_sysctls: ['kernel.core_pattern'],
      }),
    ),
    labels: guarded(
      rejected({ labels: { 'serai.node_id': 'other' } }, /reserved for the agent/),
      rejected({ labels: { PODMAN_SYSTEMD_UNIT: 'ssh.service' } }, /restart services of the node/),
      rejected({ labels: { 'io.containers.autoupdate': 'registry' } }, /restart services of the node/),
    ),
    'logging.driver': guarded(
      needsJournald({}),
      yields({ logging: { driver: 'nomad' } }, 'log_configuration', { driver: 'k8s-file', size: 40 << 20 }),
      rejected({ logging: { driver: 'passthrough' } }, /"nomad" or "journald"/),
    ),
    'logging.options': guarded(
      needsJournald({ tag: 'sshd' }),
      yields({ logging: { options: { path: '/etc/cron.d/job' } } }, 'log_configuration', {
        driver: 'k8s-file',
        size: 40 << 20,
      }),
    ),

    cpu_hard_limit: lowersCpu,
    cpu_cfs_period: lowersCpu,
    memory_reservation: guarded(withinMemory({ memory_reservation: '900g' })),
    memory_swap: guarded(
      needsSwap('101m'),
      needsSwap('-1'),
      rejected({ memory_swap: '0' }, /at least the task's memory/),
    ),
    memory_swappiness: guarded(withinMemory({ memory_swappiness: 100 })),
    shm_size: guarded(withinMemory({ shm_size: '900g' })),
    oom_score_adj: guarded(rejected({ oom_score_adj: '-1000' }, /from 0 to 1000/)),
    pids_limit: guarded(denied({ pids_limit: -1 }, /a larger pids_limit/, { pids_limit: -1 })),
    ulimit: guarded(denied({ ulimit: { rtprio: '99' } }, /sys_nice/, { allow_caps: ['sys_nice'] })),

    network_mode: guarded(
      denied({ network_mode: 'host' }, /allow_host_network/, { allow_host_network: true }),
      needsPrivileged({ network_mode: 'container:other' }),
      needsPrivileged({ network_mode: 'ns:/proc/1/ns/net' }),
      needsPrivileged({ network_mode: 'slirp4netns:allow_host_loopback=true' }),
      needsNetwork({ network_mode: 'shop' }, 'shop'),
      yields({ network_mode: 'slirp4netns' }, 'network_options', {}),
    ),
    ipv4_address: address('ipv4_address', '10.88.0.2'),
    ipv6_address: address('ipv6_address', 'fd00::2'),
    extra_hosts: harmless("only changes the container's own name resolution"),
    ports: guarded(
      rejected({ ports: ['4646'] }, /not in the group's network block/),
      rejected({ ports: ['taken'] }, /has ignore_collision/),
    ),
    port_map: guarded(
      yields(
        { port_map: { http: 22 } },
        'portmappings',
        ['tcp', 'udp'].map((protocol) => ({
          host_ip: '10.0.0.1',
          host_port: 25_000,
          container_port: 22,
          protocol,
        })),
      ),
    ),

    volumes: guarded(
      needsVolumes({ volumes: ['/run/podman/podman.sock:/x'] }),
      needsVolumes({ volumes: ['local/../../../../etc:/x'] }),
      needsVolumes({ volumes: ['../other-task/secrets:/x'] }),
      needsVolumes({ volumes: ['local/a:/x:upperdir=/etc'] }),
      needsVolumes({ volumes: ['local/a:/x:noexec,dev'] }),
      confined({ volumes: ['local/a,source=/etc:/x:ro,noexec,rshared'] }, (spec) =>
        assert.deepEqual((spec['mounts'] as unknown[]).at(-1), {
          type: 'bind',
          source: '/d/a/web/local/a,source=/etc',
          destination: '/x',
          options: ['rbind', 'ro', 'noexec', 'rslave'],
        }),
      ),
    ),
    tmpfs: guarded(
      rejected({ tmpfs: ['/x:rbind'] }, /has no option "rbind"/),
      rejected({ tmpfs: ['/x:uid=5'] }, /has no option "uid=5".*or U to make/),
      withinMemory({ tmpfs: ['/x:size=900g'] }),
      withinMemory({ tmpfs: ['/x:size=64M,U'] }),
    ),
    devices: guarded(
      needsVolumes({ devices: ['/dev/sda:/dev/sda:r'] }),
      needsVolumes({ devices: ['nvidia.com/gpu=all'] }),
    ),
  },
};
