// SPDX-License-Identifier: MPL-2.0
// Detects GPUs and accelerators from /sys/class, and NVIDIA GPUs through their driver.

import type { Device, DeviceHost } from './device.ts';

/** Vendor names by PCI ID. Other vendors are reported by ID. */
const vendors: Readonly<Record<string, string>> = {
  '0x1002': 'amd',
  '0x10de': 'nvidia',
  '0x1da3': 'habana',
  '0x8086': 'intel',
};
/** Locations of the PCI ID database, which has the model names. */
const nameLists = ['/usr/share/misc/pci.ids', '/usr/share/hwdata/pci.ids'];

/**
 * Returns the compute-capable GPUs and accelerators that the kernel lists. Display-only cards have no render node and
 * are skipped.
 */
export async function detectKernelDevices(machine: DeviceHost): Promise<Device[]> {
  const [graphics, accelerators] = await Promise.all([
    cardsOf(machine, { directory: '/sys/class/drm', prefix: 'renderD', type: 'gpu', nodes: '/dev/dri' }),
    cardsOf(machine, {
      directory: '/sys/class/accel',
      prefix: 'accel',
      type: 'accelerator',
      nodes: '/dev/accel',
    }),
  ]);
  return [...graphics, ...accelerators];
}

async function cardsOf(
  machine: DeviceHost,
  of: { readonly directory: string; readonly prefix: string; readonly type: string; readonly nodes: string },
): Promise<Device[]> {
  const entries = await machine.list(of.directory);
  const found = entries.filter((name) => new RegExp(`^${of.prefix}\\d+$`).test(name)).sort();
  const cards = await Promise.all(
    found.map(async (node): Promise<Device[]> => {
      const read = async (file: string): Promise<string> =>
        ((await machine.readText(`${of.directory}/${node}/device/${file}`)) ?? '').trim();
      const [vendor, model, facts, memory] = await Promise.all(
        ['vendor', 'device', 'uevent', 'mem_info_vram_total'].map(read),
      );
      const busId = /^PCI_SLOT_NAME=(.+)$/m.exec(facts ?? '')?.[1] ?? '';
      if (!vendor || !model) return [];
      return [
        {
          vendor: vendors[vendor] ?? vendor,
          type: of.type,
          name: (await modelName(machine, vendor, model)) ?? model,
          id: busId === '' ? node : busId,
          busId,
          attributes: memory ? { memory: { Int: Math.round(Number(memory) / 1024 ** 2), Unit: 'MiB' } } : {},
          nodes: [`${of.nodes}/${node}`],
          env: {},
        },
      ];
    }),
  );
  return cards.flat();
}

async function modelName(machine: DeviceHost, vendor: string, model: string): Promise<string | undefined> {
  for (const path of nameLists) {
    const text = (await machine.readText(path)) ?? '';
    const start = text.search(new RegExp(`^${vendor.slice(2)} `, 'm'));
    if (start < 0) continue;
    const rest = text.slice(text.indexOf('\n', start) + 1);
    const end = rest.search(/^[^\t#]/m);
    return new RegExp(`^\\t${model.slice(2)}  (.+)$`, 'm').exec(end < 0 ? rest : rest.slice(0, end))?.[1];
  }
  return undefined;
}

const nvidiaFields = ['index', 'uuid', 'name', 'memory.total', 'pci.bus_id', 'driver_version'];

/** Returns the NVIDIA GPUs that `nvidia-smi` lists. */
export async function detectNvidiaGpus(machine: DeviceHost): Promise<Device[]> {
  const smiOutput = await machine.nvidiaSmi([
    `--query-gpu=${nvidiaFields.join()}`,
    '--format=csv,noheader,nounits',
  ]);
  const lines = (smiOutput ?? '').split('\n').map((line) => line.split(',').map((value) => value.trim()));
  return await Promise.all(
    lines
      .filter((values) => values.length === nvidiaFields.length && values[1]?.startsWith('GPU-'))
      .map(async ([index = '', id = '', name = '', memory = '', bus = '', driver = '']) => {
        // nvidia-smi pads the PCI domain to eight digits, while the kernel uses four.
        const busId = bus.toLowerCase().replace(/^0000(?=[\da-f]{4}:)/, '');
        const facts = await machine.readText(`/proc/driver/nvidia/gpus/${busId}/information`);
        const minor = /^Device Minor:\s*(\d+)/m.exec(facts ?? '')?.[1] ?? index;
        return {
          vendor: 'nvidia',
          type: 'gpu',
          name,
          id,
          busId,
          attributes: {
            ...(/^\d+$/.test(memory) ? { memory: { Int: Number(memory), Unit: 'MiB' } } : {}),
            driver_version: { String: driver },
          },
          nodes: [`/dev/nvidia${minor}`, '/dev/nvidiactl', '/dev/nvidia-uvm'],
          env: { NVIDIA_VISIBLE_DEVICES: id },
        };
      }),
  );
}
