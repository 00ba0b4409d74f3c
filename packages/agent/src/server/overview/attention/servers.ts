// SPDX-License-Identifier: MPL-2.0
// Servers that are gone, and what keeps this one from its work.

import { shellQuote } from '#base';
import type { Peer } from '../../cluster/peers.ts';
import type { Concern } from './concern.ts';

export interface ServersView {
  readonly self: { readonly id: string; readonly name: string };
  /** the other ones, until they are removed */
  readonly others: readonly Pick<Peer, 'id' | 'name' | 'status'>[];
  readonly troubles: readonly { readonly Stops: boolean; readonly Text: string }[];
  /** RFC 3339: since when a server is as it is */
  readonly since: (id: string) => string;
}

export function serverConcerns({ self, others, troubles, since }: ServersView): readonly Concern[] {
  const failed = others.filter(({ status }) => status === 'failed');
  const all = others.length + 1;
  const spare = all - failed.length - (Math.floor(all / 2) + 1);
  return [
    ...failed.map(
      ({ id, name }): Concern => ({
        kind: 'server-failed',
        object: 'server',
        severity: 'high',
        id,
        name,
        what: `Server ${name} does not answer`,
        why:
          spare > 0
            ? `${all - failed.length} of ${all} servers are there: ${spare} more may fail`
            : `${all - failed.length} of ${all} servers are there: when one more fails, nothing can be changed any more`,
        next: 'start it again; if it is gone for good, remove it and let another one join',
        command: `serai server force-leave ${shellQuote(name)}`,
        sinceMs: Date.parse(since(id)),
      }),
    ),
    ...troubles.map(
      ({ Stops, Text }): Concern => ({
        kind: 'server-trouble',
        object: 'server',
        severity: Stops ? 'high' : 'medium',
        id: self.id,
        name: self.name,
        what: `Server ${self.name} is ${Stops ? 'kept from its work' : 'in trouble'}`,
        why: Text,
        next: 'mend it on that machine',
        command: 'serai operator autopilot health',
        sinceMs: 0,
      }),
    ),
  ];
}
