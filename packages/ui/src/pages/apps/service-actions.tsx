// SPDX-License-Identifier: MPL-2.0
// What can be done with one of an app's services.

import { type ProjectService, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, linkTo, navigate, useClusterActions } from '../../app/index.ts';
import { ConfirmDialog, Field } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { appStrings as strings } from '../../strings/apps.ts';
import { inNamespace } from '../../strings/design.ts';
import { LogsButton } from './logs-button.tsx';
import { type AppProps, appRouteInput } from './view.ts';

interface ServiceProps extends AppProps {
  readonly service: ProjectService;
}

/** The dialog of one service that is open. */
export interface ServiceDialog {
  readonly kind: 'restart' | 'scale';
  readonly service: ProjectService;
}

/** A service's buttons. One that runs to completion has only logs. */
export function ServiceButtons({
  app,
  service,
  onOpen,
}: ServiceProps & { readonly onOpen: (dialog: ServiceDialog) => void }): JSX.Element {
  const { Name, Count, ScalingProblem } = service;
  return (
    <div class="service-actions">
      <LogsButton app={app} service={Name} />
      {!service.RunsOnce && !service.Schedule && (
        <>
          <Shell app={app} service={service} />
          {service.IsStopped && <Start app={app} service={Name} />}
          {service.Status !== 'stopped' && (
            <GuardedButton
              small
              icon="restart"
              permission={`project.control on namespace ${app.Namespace}`}
              label={strings.restartService(Name)}
              onClick={() => onOpen({ kind: 'restart', service })}
            >
              <span class="if-wide">{strings.restart}</span>
            </GuardedButton>
          )}
          <GuardedButton
            small
            icon="scale"
            permission={`project.scale on namespace ${app.Namespace}`}
            label={strings.scaleService(Name)}
            disabledReason={(Count > 0 && ScalingProblem) || undefined}
            onClick={() => onOpen({ kind: 'scale', service })}
          >
            <span class="if-wide">{strings.scale}</span>
          </GuardedButton>
        </>
      )}
    </div>
  );
}

/** The button that starts a stopped service, or without one the whole app. */
export function Start({ app, service }: AppProps & { readonly service?: string }): JSX.Element {
  const { act } = useClusterActions();
  const body = { Action: 'start', Services: service ? [service] : [], Resume: true };
  const start = (): Promise<unknown> =>
    client().value(routes.project.control, { ...appRouteInput(app), body });
  return (
    <GuardedButton
      {...(service ? { small: true, label: strings.startService(service) } : { kind: 'main' })}
      icon="play"
      permission={`project.control on namespace ${app.Namespace}`}
      disabledReason={app.NeedsUp ? strings.needsUp : undefined}
      onClick={() => void act(start, strings.starting(service ?? app.ID))}
    >
      <span class={service && 'if-wide'}>{strings.start}</span>
    </GuardedButton>
  );
}

/** Opens the terminal of a running instance. */
function Shell({ app, service: { Name, Group } }: ServiceProps): JSX.Element {
  const { value } = useLive(routes.jobs.allocations, appRouteInput(app));
  const running = value?.find(
    ({ TaskGroup, DesiredStatus, ClientStatus, TaskStates }) =>
      TaskGroup === Group &&
      DesiredStatus === 'run' &&
      ClientStatus === 'running' &&
      TaskStates?.[Name]?.State === 'running',
  );
  return (
    <GuardedButton
      small
      icon="terminal"
      permission={`alloc-exec on namespace ${app.Namespace}`}
      label={strings.shellIn(Name)}
      disabledReason={running ? undefined : strings.notRunning}
      onClick={() => running && navigate(linkTo.allocation(running.ID, 'terminal', { task: Name }))}
    >
      <span class="if-wide">{strings.shell}</span>
    </GuardedButton>
  );
}

type DialogProps = ServiceProps & { readonly onClose: () => void };

/** Confirms the restart of a service, and of those that share its network. */
export function Restart({ app, service: { Name, Group }, onClose }: DialogProps): JSX.Element {
  const { change } = useClusterActions();
  const Services = (app.Services ?? []).flatMap((each) => (each.Group === Group ? each.Name : []));
  const restart = (): Promise<unknown> =>
    client().value(routes.project.control, { ...appRouteInput(app), body: { Action: 'restart', Services } });
  return (
    <ConfirmDialog
      title={strings.restartTitle(Name, inNamespace(app.ID, app.Namespace))}
      action={strings.restart}
      run={() => change(restart, strings.restarting(Name))}
      onClose={onClose}
    >
      <p>{strings.restartHint(Services.join(', '))}</p>
    </ConfirmDialog>
  );
}

/** Asks for a service's number of replicas. */
export function Scale({ app, service: { Name, Count }, onClose }: DialogProps): JSX.Element {
  const [text, setText] = useState(String(Count));
  const { change } = useClusterActions();
  const run = async (): Promise<void> => {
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
        error={/^\d{1,6}$/.test(text) ? undefined : strings.scaleInvalid}
        value={text}
        onChange={setText}
      />
    </ConfirmDialog>
  );
}
