// SPDX-License-Identifier: MPL-2.0
// What the audit log says about changes to namespaces. Pure.

import {
  egressOf,
  formatEgressGrant,
  type Namespace,
  Namespace_DeleteNamespaces,
  Namespace_UpsertNamespaces,
} from '@serai/api';
import { type Describer, describer, named, type Subject, sentence } from './describer.ts';

/** Lists what a namespace allows and restricts. Its description and metadata are free text, and are left out. */
function settingsOf(namespace: Partial<Namespace> & Pick<Namespace, 'Name'>): ReadonlySet<string> {
  const { Capabilities, NodePoolConfiguration: pools, Quota } = namespace;
  const Egress = egressOf(namespace);
  const lists = {
    'enabled driver': Capabilities?.EnabledTaskDrivers,
    'disabled driver': Capabilities?.DisabledTaskDrivers,
    'enabled network mode': Capabilities?.EnabledNetworkModes,
    'disabled network mode': Capabilities?.DisabledNetworkModes,
    'allowed user': Capabilities?.AllowedUsers,
    'allowed node pool': pools?.Allowed,
    'denied node pool': pools?.Denied,
    'outbound grant': Egress.Allow?.map(formatEgressGrant),
    quota: Quota ? [Quota] : [],
  };
  return new Set([
    ...Object.entries(lists).flatMap(([noun, values]) => (values ?? []).map((each) => `${noun} ${each}`)),
    ...(Egress.Internet === false ? ['no internet'] : []),
    ...(Egress.ConfinedOnly ? ['outbound rules only for confined jobs'] : []),
  ]);
}

/** Files an event under the namespace that it changes. One call for several, which only RPC clients make, is under `*`. */
const changing = ([first, ...others]: readonly string[]): Subject => ({
  namespace: first && others.length === 0 ? first : '*',
});

export const namespaceDescribers: readonly (readonly [string, Describer])[] = [
  describer(Namespace_UpsertNamespaces, ({ args, before, after }) => {
    const names = (args.Namespaces ?? []).map(({ Name }) => Name);
    const changes = names.flatMap((name) => {
      const was = settingsOf(before.get('namespaces', name) ?? { Name: name });
      const is = settingsOf(after.get('namespaces', name) ?? { Name: name });
      return [named('sets', [...is.difference(was)]), named('unsets', [...was.difference(is)])];
    });
    return { ...changing(names), detail: sentence(...changes) };
  }),
  describer(Namespace_DeleteNamespaces, ({ args }) => changing(args.Namespaces ?? [])),
];
