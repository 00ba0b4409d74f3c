// SPDX-License-Identifier: MPL-2.0
// The project that runs under both Docker Compose and Serai, and what is compared of its containers.

import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { type ConvertedStack, convertCompose, projectFiles } from '#compose';

export const projectDirectory = join(import.meta.dirname, 'project');
/** What Docker Compose made of the project. `RECORD_COMPOSE=1` makes e2e/compose-keys.test.ts rewrite it. */
export const recordingFile = join(import.meta.dirname, 'recorded.json');
export const projectVariables = { WORD: 'word', OF_NODE: '/srv' };

/** Converts one file of the project, as `compose up` does. */
export function convertedProject(name: string): ConvertedStack {
  const files = projectFiles(projectDirectory, projectVariables);
  return convertCompose({
    text: readFileSync(join(projectDirectory, name), 'utf8'),
    variables: projectVariables,
    // Git keeps no owners, so the end-to-end test creates some of the files.
    files: {
      ...files,
      localFile: (path) => files.localFile(path) ?? { mode: 0o600, text: 'x', bytes: Buffer.from('x') },
    },
    pushed: { images: new Map(), files: new Map() },
    oversubscription: 'on',
  });
}

type Fields = Readonly<Record<string, unknown>>;

const sameFields =
  'User WorkingDir Tty OpenStdin Init ReadonlyRootfs GroupAdd Ulimits CpusetCpus OomScoreAdj Sysctls Memory Privileged PidMode UTSMode UsernsMode Devices';
/** Serai has other defaults for these, so they count only for the service that sets them. */
const setFields: Readonly<Record<string, string>> = {
  process: 'ShmSize StopSignal StopTimeout SecurityOpt LogConfig PidsLimit MemoryReservation Healthcheck',
  server: 'PidsLimit MemoryReservation',
  hooked: 'CpuQuota CpuPeriod',
  host: 'NetworkMode IpcMode CgroupnsMode Runtime Dns DnsSearch DnsOptions',
};

/** Returns the settings of a container, from the fields of its `Config` and `HostConfig`, in one notation. */
export function settingsOf(service: string, given: Fields): Fields {
  const signal = String(given['StopSignal']) as keyof typeof constants.signals;
  const fields: Fields = {
    ...given,
    StopSignal: constants.signals[signal] ?? Number(signal),
    Cpus: Number(given['NanoCpus']) / 1e9 || Number(given['CpuQuota']) / Number(given['CpuPeriod']),
  };
  const isSet = (value: unknown): boolean => Boolean(value) && !['[]', '{}'].includes(JSON.stringify(value));
  const names = `Cpus ${sameFields} ${setFields[service] ?? ''}`.split(' ');
  return Object.fromEntries(names.filter((name) => isSet(fields[name])).map((name) => [name, fields[name]]));
}
