// SPDX-License-Identifier: MPL-2.0
// The header that the service, ingress, mesh and network pages share.

import type { JSX } from 'preact';
import { to, usePermissions } from '../../app/index.ts';
import { PageHeader, Tabs } from '../../design/index.ts';
import { serviceStrings as strings } from '../../strings/lists.ts';
import { pageTitles } from '../../strings/pages.ts';

const paths = {
  services: 'services',
  ingress: 'services/ingress',
  mesh: 'services/mesh',
  network: 'services/network',
} as const;
type View = keyof typeof paths;
const readNodes = 'read on node';

/** The title and tabs of the pages about services and their traffic. */
export function ServicesHeader({ current }: { readonly current: View }): JSX.Element {
  const noNodes = usePermissions([readNodes]).deniedReason(readNodes);
  const tabs = (Object.keys(paths) as View[])
    .filter((key) => key !== 'network' || !noNodes)
    .map((key) => ({
      key,
      text: pageTitles[key],
      href: to(paths[key]),
    }));
  return (
    <>
      <PageHeader title={pageTitles[current]} />
      <Tabs label={strings.sections} current={current} tabs={tabs} />
    </>
  );
}
