// SPDX-License-Identifier: MPL-2.0
// An app's services, with their status.

import type { AttentionItem, ProjectService } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Badge, type Column, nanosecondsToMs, Section, Table, Time } from '../../design/index.ts';
import { imageReference } from '../../objects/index.ts';
import { appStrings as strings } from '../../strings/apps.ts';
import { badgeWithProblems } from './problems.tsx';
import { Restart, Scale, ServiceButtons, type ServiceDialog } from './service-actions.tsx';
import type { AppProps } from './view.ts';

/** Lists an app's services. */
export function Services({
  app,
  issues,
}: AppProps & { readonly issues: readonly AttentionItem[] }): JSX.Element {
  const [dialog, setDialog] = useState<ServiceDialog>();
  const close = (): void => setDialog(undefined);
  const hasPorts = app.Services?.some(({ Addresses }) => Addresses?.length);
  const columns: readonly Column<ProjectService>[] = [
    { key: 'name', title: strings.service, cell: ({ Name }) => <strong>{Name}</strong> },
    {
      key: 'status',
      title: strings.status,
      cell: (service) => <Status service={service} issues={issues} />,
    },
    {
      key: 'image',
      title: strings.image,
      wide: true,
      cell: ({ Image }) => (
        <code class="long" title={imageReference(Image)}>
          {imageReference(Image).split('@')[0]}
        </code>
      ),
    },
    { key: 'ports', title: strings.ports, wide: true, cell: ({ Addresses }) => Addresses?.join(', ') },
    {
      key: 'actions',
      title: '',
      cell: (service) => <ServiceButtons app={app} service={service} onOpen={setDialog} />,
    },
  ];
  return (
    <Section title={strings.services}>
      <Table
        label={strings.services}
        columns={columns.filter(({ key }) => key !== 'ports' || hasPorts)}
        rows={app.Services ?? []}
        keyOf={({ Name }) => Name}
      />
      {dialog?.kind === 'restart' && <Restart app={app} service={dialog.service} onClose={close} />}
      {dialog?.kind === 'scale' && <Scale app={app} service={dialog.service} onClose={close} />}
    </Section>
  );
}

function Status({
  service,
  issues,
}: {
  readonly service: ProjectService;
  readonly issues: readonly AttentionItem[];
}): JSX.Element {
  const { Name, Status: status, StatusReason, Ready, Count, Restarts, RunsOnce, Schedule } = service;
  const own = issues.filter(({ Service }) => Service === Name);
  const sinceMs = nanosecondsToMs(service.StatusSince);
  const details = [
    StatusReason,
    !Schedule && (RunsOnce ? strings.runsOnce : Count > 0 && strings.ready(Ready, Count)),
    Restarts && strings.restarts(Restarts),
  ];
  return (
    <div class="service-status">
      <span hidden={!status}>
        {status && <Badge plain {...badgeWithProblems(status, own)} />}{' '}
        {sinceMs !== undefined && (
          <span class="age">
            {strings.duration} <Time at={sinceMs} bare />
          </span>
        )}
      </span>
      <span class="muted long">{details.filter(Boolean).join(' · ')}</span>
    </div>
  );
}
