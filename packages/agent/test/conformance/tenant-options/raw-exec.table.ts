// SPDX-License-Identifier: MPL-2.0
// raw_exec confines nothing, so no option has any effect until the operator enables the driver.

import { rawExecTaskSchema } from '#model';
import { rawExecDriver } from '../../../src/drivers/raw-exec/raw-exec-driver.ts';
import { dryStart, type Launch } from './dry-start.ts';
import { type Config, denied, guarded, type OptionTable, type Verdict } from './verdicts.ts';

const disabled = (config: Config): Verdict<Launch> =>
  guarded(denied(config, /driver raw_exec is disabled/, { enabled: true }));

export const table: OptionTable<Launch> = {
  schema: rawExecTaskSchema.fields,
  run: (config, plugin) => dryStart(rawExecDriver, { command: '/bin/sh', ...config }, plugin),
  verdicts: {
    command: disabled({ command: '/bin/sh' }),
    args: disabled({ args: ['-c', 'id'] }),
    denied_envvars: disabled({ denied_envvars: ['A*'] }),
    oom_score_adj: disabled({ oom_score_adj: 500 }),
    work_dir: disabled({ work_dir: '/root' }),
  },
};
