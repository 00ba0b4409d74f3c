// SPDX-License-Identifier: MPL-2.0
// Advice about a project's logs.

import { type Advice, prints } from './project.ts';

export const logAdvice: readonly Advice[] = [
  {
    file: 'cli/commands/compose/log-search.ts',
    says: 'other runs are left out',
    provoke: async (app) => {
      await app.write({ web: {} }).compose('up');
      await app.compose('run -T web echo one-off');
      return await app.compose('logs -since 1h');
    },
    follow: prints(/\| one-off/),
  },
];
