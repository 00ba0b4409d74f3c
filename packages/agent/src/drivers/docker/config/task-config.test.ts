// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocatedTaskResources, zero } from '@serai/api';
import { AppError } from '#base';
import { parseDockerTaskConfig } from '#model';
import { containerCapabilities, defaultCapabilities } from './capabilities.ts';
import { checkDockerPermissions, checkExecPermissions } from './permissions.ts';
import { parsePluginConfig } from './plugin-config.ts';

const allocId = '1c3a8b9e-0000-4000-8000-000000000001';
type Config = Readonly<Record<string, unknown>>;

function refusal(config: Config, plugin: Config = {}, devices: readonly string[] = []): string | undefined {
  try {
    checkDockerPermissions({
      config: parseDockerTaskConfig({ image: 'a:1', ...config }),
      plugin: parsePluginConfig(plugin),
      task: { allocId, devices, network: null, resources: zero(AllocatedTaskResources) },
    });
    return undefined;
  } catch (error) {
    assert.ok(error instanceof AppError);
    assert.equal(error.code, 'denied');
    return error.message;
  }
}

test('options that escape the container are rejected with the setting that allows them, and accepted with it', () => {
  const privileged = { allow_privileged: true };
  for (const [config, setting, plugin] of [
    [{ privileged: true }, 'allow_privileged = true', privileged],
    [{ pid_mode: 'host' }, 'allow_privileged = true', privileged],
    [{ ipc_mode: 'host' }, 'allow_privileged = true', privileged],
    [{ uts_mode: 'host' }, 'allow_privileged = true', privileged],
    [{ userns_mode: 'host' }, 'allow_privileged = true', privileged],
    [{ cgroupns: 'host' }, 'allow_privileged = true', privileged],
    [{ pid_mode: 'ns:/proc/1/ns/pid' }, 'allow_privileged = true', privileged],
    [{ ipc_mode: 'container:other' }, 'allow_privileged = true', privileged],
    [{ network_mode: 'container:other' }, 'allow_privileged = true', privileged],
    [{ network_mode: 'host' }, 'allow_host_network = true', { allow_host_network: true }],
    [{ security_opt: ['seccomp=unconfined'] }, 'allow_privileged = true', privileged],
    [{ security_opt: ['apparmor:unconfined'] }, 'allow_privileged = true', privileged],
    [
      { devices: [{ host_path: '/dev/sda' }] },
      'volumes { enabled = true }',
      { volumes: [{ enabled: true }] },
    ],
    [{ runtime: 'mine' }, 'allow_runtimes = ["mine"]', { allow_runtimes: ['mine'] }],
    // Without a setting, the client's limit is `defaultPidsLimit`.
    [{ pids_limit: 10_000 }, 'a larger pids_limit (4096 now)', { pids_limit: 20_000 }],
    [{ pids_limit: -1 }, 'a larger pids_limit (4096 now)', { pids_limit: -1 }],
  ] as const) {
    assert.ok(refusal(config)?.includes(`its operator can allow it with ${setting}`), refusal(config));
    assert.equal(refusal(config, plugin), undefined);
  }
});

test("a large Docker log needs the operator's permission, since eviction does not count it", () => {
  for (const config of [{ 'max-size': '100g' }, { 'max-size': '-1' }, { 'max-file': '999' }]) {
    assert.match(refusal({ logging: { config } }) ?? '', /allow_log_drivers/);
    assert.equal(refusal({ logging: { config } }, { allow_log_drivers: ['json-file'] }), undefined);
  }
});

test('options confined to the container or its allocation need no operator permission', () => {
  for (const config of [
    {},
    { network_mode: 'none' },
    { network_mode: 'bridge' },
    { logging: { config: { 'max-size': '10m', tag: 'web-{{.Name}}' } } },
    { sysctl: { 'net.core.somaxconn': '1024', 'net.ipv4.conf.all.src_valid_mark': '1' } },
    { ulimit: { memlock: '-1', nofile: '65536' } },
    { network_mode: `container:web-${allocId}` },
    { pid_mode: `container:web-${allocId}` },
    { ipc_mode: 'private' },
    { security_opt: ['no-new-privileges:false'] },
    { runtime: 'runc' },
    { pids_limit: 100 },
  ])
    assert.equal(refusal(config), undefined);
});

test('allowing every network does not allow the host network by its ID', () => {
  const all = { allow_networks: ['*'] };
  assert.equal(refusal({ network_mode: 'shop' }, all), undefined);
  assert.match(refusal({ network_mode: '3fa9' }, all) ?? '', /allow_networks = \["3fa9"\]/);
  assert.match(refusal({ network_mode: 'host' }, all) ?? '', /allow_host_network/);
});

test('a task that was assigned an NVIDIA card may name the NVIDIA runtime', () => {
  assert.equal(refusal({ runtime: 'nvidia' }, {}, ['/dev/nvidia0']), undefined);
});

test("capabilities: few by default, changeable only within the operator's allow list, in any spelling", () => {
  const of = (add: readonly string[], drop: readonly string[] = [], allowed = defaultCapabilities) =>
    containerCapabilities({ add, drop, allowed });
  assert.deepEqual(of([]), [...defaultCapabilities].sort());
  assert.ok(!of([]).includes('NET_RAW'));
  assert.deepEqual(of(['cap_chown', 'Kill'], ['all']), ['CHOWN', 'KILL']);
  assert.deepEqual(of([], ['mknod']).length, defaultCapabilities.length - 1);
  assert.throws(
    () => of(['net_admin', 'sys_time']),
    /does not allow the capabilities NET_ADMIN, SYS_TIME: .*"allow_caps"/,
  );
  assert.throws(() => of(['all']), /does not allow the capabilities ALL/);
  assert.throws(
    () => parseDockerTaskConfig({ image: 'x', cap_add: ['net_admn'] }),
    /"net_admn" in "cap_add" is not a capability/,
  );
  assert.deepEqual(of(['ALL'], [], ['ALL']), ['ALL']);
  assert.ok(!of(['ALL'], ['SYS_ADMIN'], ['ALL']).includes('SYS_ADMIN'));
  assert.deepEqual(of([], [], ['CHOWN']), ['CHOWN']);
});

test('errors in a job are reported with a suggestion', () => {
  for (const [config, message] of [
    [{}, /missing key "image" in config of driver docker: it must name an image, like "redis:7"/],
    [{ image: 'a', port: ['http'] }, /unknown key "port" in config of driver docker; did you mean "ports"\?/],
    [{ image: 'a', mount: [{ type: 'bnd', target: '/x' }] }, /must be bind, tmpfs, volume, not "bnd"/],
    [{ image: 'a', mount: [{ source: 'x' }] }, /missing key "target" in "mount" in config of driver docker/],
    [{ image: 'a', auth: [{ usrname: 'x' }] }, /unknown key "usrname" in "auth".*did you mean "username"\?/],
    [{ image: 'a', ports: ['a'], port_map: [{ a: 1 }] }, /"ports" and "port_map".*are mutually exclusive/],
    [{ image: 'a', cpu_cfs_period: 5 }, /"cpu_cfs_period".*must be a whole number from 1000 to 1000000/],
  ] as const)
    assert.throws(() => parseDockerTaskConfig(config), message);
});

test('client settings: omitted keys in a block get defaults, and errors include their position', () => {
  const { gc, pids_limit, volumes, allow_privileged } = parsePluginConfig({ gc: [{ container: false }] });
  assert.deepEqual(
    { ...gc, pids_limit, volumes, allow_privileged },
    {
      image: true,
      image_delay: 180_000,
      container: false,
      dangling_containers: { enabled: true, dry_run: false, period: 300_000, creation_grace: 300_000 },
      pids_limit: 4096,
      volumes: { enabled: false, allow_paths: [], selinuxlabel: '' },
      allow_privileged: false,
    },
  );
  for (const [config, message] of [
    [
      { gc: { image_dely: '1h' } },
      /unknown key "image_dely" in "gc" in config of plugin docker; did you mean "image_delay"\?/,
    ],
    [{ allow_caps: ['net_rwa'] }, /"net_rwa" in "allow_caps" in config of plugin docker is not a capability/],
    [{ config: { endpoint: 'x' } }, /unknown key "config"/],
  ] as const)
    assert.throws(() => parsePluginConfig(config), message);
});

test('a privileged command needs allow_privileged', () => {
  const request = { container: { user: '', workDir: '', isPrivileged: true } };
  assert.throws(() => checkExecPermissions(request, parsePluginConfig({})), /allow_privileged = true/);
  checkExecPermissions(request, parsePluginConfig({ allow_privileged: true }));
});
