// SPDX-License-Identifier: MPL-2.0
// The Logs tab of an allocation.

import type { JSX } from 'preact';
import type { PageProps } from '../../app/index.ts';
import { LogViewer } from '../../widgets/logs/index.ts';
import { AllocationFrame } from './frame.tsx';

/** The page that streams the logs of one allocation. */
export function Page({ params, query }: PageProps): JSX.Element {
  return (
    <AllocationFrame id={params['id'] ?? ''} view="logs">
      {({ ID, JobID, Namespace, Name }) => (
        <LogViewer
          request={{
            job: JobID,
            namespace: Namespace,
            allocations: [ID],
            group: '',
            task: params['task'] ?? query.get('task') ?? '',
          }}
          searched={{ job: JobID, alloc: ID }}
          nameOf={() => Name}
        />
      )}
    </AllocationFrame>
  );
}
