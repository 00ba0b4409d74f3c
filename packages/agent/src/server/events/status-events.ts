// SPDX-License-Identifier: MPL-2.0
// Stream events that Nomad lacks: the operations of Compose projects, Git sources, and the health checks of services.
// They only say what has changed, and reach only subscribers that name their topic.

import {
  type GitSourceRow,
  isProjectOperation,
  type OperationRow,
  type RowChange,
  type StateReader,
} from '#state';
import type { Event } from './event.ts';

const gitSourceEvent = ({ Name, Namespace, Project }: GitSourceRow): Event => ({
  topic: 'GitSource',
  type: 'GitSourceUpdated',
  key: Name,
  namespace: Namespace,
  filterKeys: Project ? [Project] : [],
  payload: () => ({}),
  isOptIn: true,
});

/** Returns the event for a change to a project's operation, to a Git source, or to the checks of a service. */
export function statusEvents({ table, before, after }: RowChange, state: StateReader): readonly Event[] {
  if (table === 'gitSources') return [gitSourceEvent((after ?? before) as GitSourceRow)];
  if (after === undefined) return [];
  if (table === 'operations' && isProjectOperation(after as OperationRow)) {
    const { ID, Namespace, Kind, Status, Args } = after as OperationRow;
    const filterKeys = [(Args as { readonly ID: string }).ID];
    const payload: Event['payload'] = () => ({ Operation: { ID, Kind, Status } });
    return [
      {
        topic: 'Operation',
        type: 'OperationUpdated',
        key: ID,
        namespace: Namespace,
        filterKeys,
        payload,
        isOptIn: true,
      },
    ];
  }
  const service = table === 'serviceChecks' && state.get('services', (after as { readonly ID: string }).ID);
  if (!service) return [];
  const { ID, Namespace, JobID, ServiceName, AllocID } = service;
  const filterKeys = [JobID, ServiceName, AllocID];
  return [
    {
      topic: 'Check',
      type: 'CheckUpdated',
      key: ID,
      namespace: Namespace,
      filterKeys,
      payload: () => ({}),
      isOptIn: true,
    },
  ];
}
