// SPDX-License-Identifier: MPL-2.0
import type { Task } from '@serai/api';

/** Whether a task requests `CONSUL_TOKEN`. A group's `consul` block does not count, since every stored group has one. */
export const requestsConsulToken = ({ Consul, Identities }: Task): boolean =>
  Boolean(Consul) || (Identities ?? []).some(({ Name }) => Name === 'consul_default');
