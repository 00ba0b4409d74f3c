// SPDX-License-Identifier: MPL-2.0
// Runs `busy-week.ts` in a machine's isolated network.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Machine } from '../../stage/machine.ts';
import type { Track } from '../track.ts';

const script = fileURLToPath(new URL('busy-week.ts', import.meta.url));

function minutesOf(part: string): string {
  const minutes = /^busy=([1-9]\d*)$/.exec(part)?.[1];
  if (minutes === undefined) throw new Error('expected busy=MINUTES');
  return minutes;
}

export const weekTrack: Track = {
  name: 'week',
  summary: 'thousands of short jobs on one agent, which must stay as small and fast as a new one',
  size: { unit: 'minutes of load', usual: 5 },
  kinds: { busy: 'jobs, dispatches, updates and watchers, then a comparison with the restarted agent' },
  kindOf(part) {
    minutesOf(part);
    return 'busy';
  },
  generate: (_random, size) => [`busy=${size}`],
  async open({ after, say, find, record }) {
    const machine = await Machine.boot('week');
    after(() => machine.off());
    const [command = '', ...words] = machine.enter('network');
    return {
      async take(step) {
        for (const minutes of step.split(',').map(minutesOf)) {
          const child = spawn(command, [...words, process.execPath, script, minutes]);
          const errors: string[] = [];
          createInterface(child.stdout).on('line', say);
          createInterface(child.stderr).on('line', (line) => errors.push(line));
          const [code, signal] = await once(child, 'close');
          if (code === 0) record(`a busy week in ${minutes} min`);
          else find({ promise: 'endurance', text: errors.join('\n') || `exited with ${code ?? signal}` });
        }
      },
      logs: async () => ({}),
    };
  },
};
