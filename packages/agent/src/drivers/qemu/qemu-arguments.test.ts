// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { qemuArguments, type VirtualMachineSpec } from './qemu-arguments.ts';
import { readQemuConfig, readQemuPlugin } from './qemu-config.ts';

const plugin = readQemuPlugin({});

function lineOf(config: Readonly<Record<string, unknown>>, more: Partial<VirtualMachineSpec> = {}): string {
  return qemuArguments({
    emulator: '/usr/bin/qemu-system-x86_64',
    config: readQemuConfig({ image_path: 'local/x.img', ...config }, plugin),
    image: { path: '/data/x.img' },
    name: 'vm',
    memoryMegabytes: 256,
    cores: 0,
    ports: [],
    hasNetwork: false,
    ...more,
  }).join(' ');
}

test('a VM without options gets the default command line', () => {
  assert.equal(
    lineOf({}),
    '/usr/bin/qemu-system-x86_64 -machine pc -accel tcg -name guest=vm -m 256M -drive file=/data/x.img,if=ide -nographic',
  );
});

test("the job's machine and accelerator settings are not passed twice", () => {
  assert.match(lineOf({ args: ['-machine', 'microvm'] }), /^\S+ -accel tcg .* -machine microvm$/);
  assert.match(lineOf({ args: ['-M', 'q35,accel=tcg'] }), /^\S+ -name .* -M q35,accel=tcg$/);
  assert.match(
    lineOf({ args: ['--accel', 'tcg,thread=multi'] }),
    /^\S+ -machine pc -name .* --accel tcg,thread=multi$/,
  );
  assert.match(lineOf({ accelerator: 'kvm' }, { cores: 2 }), /-accel kvm -cpu host .* -smp 2 /);
});

test('common arguments that name no file are allowed by default', () => {
  const args =
    '-snapshot -nodefaults -smp 2,cores=2 -cpu max,+avx,pmu=off -boot order=c -rtc base=localtime -vga none';
  const cloudInit = ['-smbios', 'type=1,serial=ds=nocloud;s=http://10.0.2.2/'];
  assert.match(
    lineOf({ args: [...args.split(' '), ...cloudInit], machine_type: 'q35' }),
    /-machine q35 .* -smbios /,
  );
});

test("the group's ports are forwarded to the VM", () => {
  const ports = [{ Label: 'ssh', Value: 22_001, To: 2222, HostIP: '192.0.2.1' }];
  const config = { port_map: [{ ssh: 22 }] };
  assert.match(
    lineOf(config, { ports }),
    /-netdev user,id=user.0,hostfwd=tcp:192.0.2.1:22001-:22,hostfwd=udp:192.0.2.1:22001-:22 -device virtio-net,netdev=user.0/,
  );
  assert.match(lineOf(config, { ports, hasNetwork: true }), /hostfwd=tcp::2222-:22/);
  assert.throws(() => lineOf(config), /add port "ssh" \{\} to the network block/);
});

test('a comma in a file name is escaped', () => {
  assert.match(lineOf({}, { image: { path: '/data/a,if=none.img' } }), /file=\/data\/a,,if=none\.img,if=ide/);
});

test("sockets are placed where only the task's user can access them", () => {
  const line = lineOf({ graceful_shutdown: true, guest_agent: 'true' });
  assert.match(line, /-monitor unix:secrets\/qemu-monitor\.sock,server=on,wait=off/);
  assert.match(line, /path=secrets\/qemu-agent\.sock/);
});

test('invalid or disallowed options are rejected by name', () => {
  const refused = (config: Readonly<Record<string, unknown>>, pattern: RegExp, on = {}): void => {
    assert.throws(() => readQemuConfig({ image_path: 'x', ...config }, readQemuPlugin(on)), pattern);
  };
  refused({ image_path: '' }, /"image_path" .* must not be empty/);
  refused({ accelerator: 'hvf' }, /"accelerator" .* one of tcg, kvm, not "hvf"/);
  refused({ drive_interface: 'ide,file=/x' }, /"drive_interface"/);
  refused({ port_map: { ssh: '22-:22' } }, /port "22-:22" of ssh .* from 1 to 65535/);
  refused({ emulator: '/bin/sh' }, /must be a name like/);
  refused({ emulator: 'qemu-system-arm' }, /emulators_allowlist/, {
    emulators_allowlist: ['qemu-system-x86_64'],
  });
  const allow = { args_allowlist: ['-smp', '-vga'] };
  refused(
    { args: ['-smp', '2', '--drive', 'file=/x'] },
    /does not allow the argument "--drive": .*args_allowlist/,
    allow,
  );
  refused({ args: ['-smp', '2', '/x'] }, /does not allow the argument "\/x"/, allow);
  assert.deepEqual(readQemuConfig({ image_path: 'x', args: ['--smp', '2'] }, readQemuPlugin(allow)).args, [
    '--smp',
    '2',
  ]);
});
