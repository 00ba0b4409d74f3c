// SPDX-License-Identifier: MPL-2.0
// An app's services, with their health and scale.

import { type ProjectService, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, useClusterActions } from '../../app/index.ts';
import { Badge, type Column, ConfirmDialog, Field, Section, Table, type Tone } from '../../design/index.ts';
import { appStrings as strings } from '../../strings/apps.ts';
import { inNamespace } from '../../strings/design.ts';
import { type AppProps, appRouteInput } from './view.ts';

/** Lists an app's services. */
export function Services({ app }: AppProps): JSX.Element {
  const [scaled, setScaled] = useState<ProjectService>();
  const columns: readonly Column<ProjectService>[] = [
    { key: 'name', title: strings.service, cell: ({ Name }) => <strong>{Name}</strong> },
    {
      key: 'status',
      title: strings.status,
      cell: (service) => <Badge plain {...healthOf(service, app.Status)} />,
    },
    {
      key: 'image',
      title: strings.image,
      wide: true,
      cell: ({ Image }) => (
        <code class="long" title={Image}>
          {Image.split('@')[0]}
        </code>
      ),
    },
    { key: 'ports', title: strings.ports, wide: true, cell: ({ Addresses }) => Addresses?.join(', ') },
    {
      key: 'scale',
      title: '',
      end: true,
      cell: (service) =>
        !service.RunsOnce &&
        !service.Schedule && (
          <GuardedButton
            small
            icon="scale"
            permission={`project.scale on namespace ${app.Namespace}`}
            label={strings.scaleService(service.Name)}
            disabledReason={(service.Count > 0 && service.ScalingProblem) || undefined}
            onClick={() => setScaled(service)}
          >
            {strings.scale}
          </GuardedButton>
        ),
    },
  ];
  return (
    <Section title={strings.services}>
      <Table
        label={strings.services}
        columns={columns}
        rows={app.Services ?? []}
        keyOf={({ Name }) => Name}
      />
      {scaled && <Scale app={app} service={scaled} onClose={() => setScaled(undefined)} />}
    </Section>
  );
}

function healthOf(
  { Count, Running, Ready, Completed, Crashing, RunsOnce, Schedule }: ProjectService,
  status: string,
): { readonly tone: Tone; readonly label: string } {
  if (Schedule?.NextRun) return { tone: 'off', label: strings.scheduled };
  if (Running === 0 && (status === 'stopped' || Count === 0)) return { tone: 'off', label: strings.stopped };
  if (RunsOnce && Running > 0) return { tone: 'busy', label: strings.running };
  if (Running === 0 && Completed >= Count) return { tone: 'good', label: strings.completed };
  if (RunsOnce) return { tone: 'off', label: strings.runsOnce };
  if (Crashing > 0)
    return { tone: 'warn', label: `${strings.ready(Ready, Count)}, ${strings.crashing(Crashing)}` };
  const lacking = status === 'releasing' ? 'busy' : 'bad';
  return { tone: Ready + Completed >= Count ? 'good' : lacking, label: strings.ready(Ready, Count) };
}

function Scale({
  app,
  service: { Name, Count },
  onClose,
}: AppProps & { readonly service: ProjectService; readonly onClose: () => void }): JSX.Element {
  const [text, setText] = useState(String(Count));
  const { change } = useClusterActions();
  const run = async (): Promise<void> => {
    if (!/^\d{1,6}$/.test(text)) throw new Error(strings.scaleInvalid);
    const body = { Counts: { [Name]: Number(text) } };
    await change(
      () => client().value(routes.project.scale, { ...appRouteInput(app), body }),
      strings.scaling(Name),
    );
  };
  return (
    <ConfirmDialog
      title={strings.scaleTitle(Name, inNamespace(app.ID, app.Namespace))}
      action={strings.scale}
      run={run}
      onClose={onClose}
    >
      <Field
        type="number"
        label={strings.replicas}
        hint={strings.scaleHint(Count)}
        value={text}
        onChange={setText}
      />
    </ConfirmDialog>
  );
}
