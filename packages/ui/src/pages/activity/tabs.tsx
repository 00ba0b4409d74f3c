// SPDX-License-Identifier: MPL-2.0
// The header that changes, operations, deployments and evaluations share.

import type { JSX } from 'preact';
import { to, usePermissions } from '../../app/index.ts';
import { PageHeader, Tabs } from '../../design/index.ts';
import { pageTitles } from '../../strings/pages.ts';

const views = ['changes', 'operations', 'deployments', 'evaluations'] as const;
const readJob = 'read-job on any namespace';

/** The title and tabs of the activity page. The last two tabs need the permission to read jobs. */
export function ActivityHeader({ current }: { readonly current: (typeof views)[number] }): JSX.Element {
  const isDenied = usePermissions([readJob]).deniedReason(readJob) !== undefined;
  const tabs = views
    .slice(0, isDenied ? 2 : undefined)
    .map((key) => ({ key, text: pageTitles[key], href: to(key) }));
  return (
    <>
      <PageHeader title={pageTitles.activity} />
      <Tabs label={pageTitles.activity} current={current} tabs={tabs} />
    </>
  );
}
