// SPDX-License-Identifier: MPL-2.0
// Tests device detection with /sys files and nvidia-smi output like those of machines with these GPUs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '#base';
import type { DeviceHost } from './device.ts';
import { DeviceDetector } from './device-detector.ts';

const card = (vendor: string, model: string, bus: string): Record<string, string> => ({
  vendor: `${vendor}\n`,
  device: `${model}\n`,
  uevent: `DRIVER=amdgpu\nPCI_CLASS=30000\nPCI_SLOT_NAME=${bus}\nMODALIAS=pci:v00001002d000073BF\n`,
});

/**
 * Returns a host with an AMD GPU, an NVIDIA GPU with NVIDIA's driver, a server console's display adapter and two serial
 * ports.
 */
function machine(smi?: string): DeviceHost {
  const files = new Map<string, string>();
  const add = (path: string, of: Record<string, string>): void => {
    for (const [name, text] of Object.entries(of)) files.set(`${path}/${name}`, text);
  };
  add('/sys/class/drm/renderD128/device', {
    ...card('0x1002', '0x73bf', '0000:0a:00.0'),
    mem_info_vram_total: '17163091968\n',
  });
  add('/sys/class/drm/renderD129/device', card('0x10de', '0x1eb8', '0000:3b:00.0'));
  add('/sys/class/drm/card2/device', card('0x1a03', '0x2000', '0000:04:00.0'));
  files.set(
    '/usr/share/misc/pci.ids',
    '1001  Kolter\n\t73bf  Wrong\n1002  AMD/ATI\n\t73bf  Navi 21 [Radeon RX 6900 XT]\n\t\t1002 0e3a  RX\n10de  NVIDIA\n',
  );
  files.set('/proc/driver/nvidia/gpus/0000:3b:00.0/information', 'Model: \t Tesla T4\nDevice Minor: \t 3\n');
  const folders: Record<string, string[]> = {
    '/sys/class/drm': ['card0', 'card1', 'card2', 'renderD128', 'renderD129', 'version'],
    '/dev': ['null', 'ttyUSB0', 'ttyUSB1', 'ttyS0'],
  };
  return {
    readText: async (path) => files.get(path),
    list: async (path) => folders[path] ?? [],
    nvidiaSmi: async () => smi,
  };
}

const tesla = '0, GPU-fef8089b-0001, Tesla T4, 15360, 00000000:3B:00.0, 550.90.12\n';
const scout = (plugins: ConstructorParameters<typeof DeviceDetector>[0], smi?: string) =>
  new DeviceDetector(plugins, { machine: machine(smi), log: nullLogger });

test('GPUs are detected with their model, memory and device nodes', async () => {
  const [nvidia, amd, ...others] = await scout({}, tesla).find();
  assert.deepEqual(nvidia, {
    vendor: 'nvidia',
    type: 'gpu',
    name: 'Tesla T4',
    id: 'GPU-fef8089b-0001',
    busId: '0000:3b:00.0',
    attributes: { memory: { Int: 15_360, Unit: 'MiB' }, driver_version: { String: '550.90.12' } },
    nodes: ['/dev/nvidia3', '/dev/nvidiactl', '/dev/nvidia-uvm'],
    env: { NVIDIA_VISIBLE_DEVICES: 'GPU-fef8089b-0001' },
  });
  assert.deepEqual(amd, {
    vendor: 'amd',
    type: 'gpu',
    name: 'Navi 21 [Radeon RX 6900 XT]',
    id: '0000:0a:00.0',
    busId: '0000:0a:00.0',
    attributes: { memory: { Int: 16_368, Unit: 'MiB' } },
    nodes: ['/dev/dri/renderD128'],
    env: {},
  });
  assert.deepEqual(others, []);
});

test('an NVIDIA GPU without its driver is detected from the kernel, and ignored or disabled GPUs are omitted', async () => {
  const ids = async (
    plugins: ConstructorParameters<typeof DeviceDetector>[0],
    smi?: string,
  ): Promise<string[]> => (await scout(plugins, smi).find()).map(({ id }) => id);
  assert.deepEqual(await ids({}), ['0000:0a:00.0', '0000:3b:00.0']);
  assert.deepEqual(await ids({}, 'NVIDIA-SMI has failed because it could not communicate, sorry\n'), [
    '0000:0a:00.0',
    '0000:3b:00.0',
  ]);
  const nomads = { 'nvidia-gpu': { ignored_gpu_ids: ['GPU-fef8089b-0001'], fingerprint_period: '5s' } };
  assert.deepEqual(await ids(nomads, tesla), ['0000:0a:00.0']);
  assert.deepEqual(await ids({ devices: { ignored: ['0000:3b:00.0'] } }, tesla), ['0000:0a:00.0']);
  assert.deepEqual(await ids({ 'nvidia-gpu': { enabled: false } }, tesla), ['0000:0a:00.0']);
  assert.deepEqual(await ids({ devices: { cards: false } }, tesla), []);
});

test('an operator can configure only files below /dev', async () => {
  const found = await scout({ devices: { cards: false, nodes: ['/dev/ttyUSB*'] } }).find();
  assert.deepEqual(
    found.map(({ vendor, type, id, nodes }) => [vendor, type, id, ...nodes]),
    [
      ['dev', 'ttyUSB', 'ttyUSB0', '/dev/ttyUSB0'],
      ['dev', 'ttyUSB', 'ttyUSB1', '/dev/ttyUSB1'],
    ],
  );
  for (const path of ['/etc/shadow', '/dev/../etc/shadow', 'ttyUSB0'])
    assert.throws(() => scout({ devices: { nodes: [path] } }), /must be files below \/dev/);
});
