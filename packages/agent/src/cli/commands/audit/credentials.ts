// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { formatAge, formatUntil } from '../../output/format.ts';
import { listCommand } from '../../verbs.ts';

/** The `serai audit credentials` command. */
export const command = listCommand({
  usage: 'audit credentials [options]',
  help: `
Lists each kind of credential that the region has: how old the oldest is, from when the next automatic rotation is due,
and the command that rotates it. It prints no secret, and needs a management token or the operator capability audit-read.`,
  route: routes.operator.credentials,
  empty: 'No credentials found',
  columns: {
    Credential: ({ Kind }) => Kind,
    Count: ({ Count }) => String(Count),
    Oldest: ({ Oldest }, { clock }) => (Oldest ? formatAge(Date.parse(Oldest), clock.nowMs()) : 'unknown'),
    'Next Rotation': ({ NextRotation, Oldest }, { clock }) => {
      if (NextRotation) return formatUntil(Date.parse(NextRotation), clock.nowMs());
      return Oldest ? 'on request' : 'unknown';
    },
    Command: ({ Command }) => Command,
  },
});
